using System.Collections.Concurrent;
using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Versioning;

namespace OrleansKv.Upgrade;

/// <summary>The bucket properties that this node knows, bounded in number. The one written last wins.</summary>
internal sealed class BucketCache(CoordinationOptions options, TimeProvider time, DeletionTable? deletions = null)
{
    /// <summary>How long a look-up that met no quorum stands for others of the same bucket: requests come by the thousand, and a node that comes back is to be noticed at once.</summary>
    public static readonly TimeSpan FailurePause = TimeSpan.FromMilliseconds(200);

    private readonly ConcurrentDictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string Bucket, bool IsStrict), (RequestError Error, long At)> _failures = new();
    private readonly ConcurrentDictionary<string, (long Attempt, long Since)> _reserved = new(StringComparer.Ordinal);
    private bool _hasJoined;

    /// <summary>Raised on any thread with the name of a bucket whose properties or reservation may have changed.</summary>
    public event Action<string>? Changed;

    /// <summary>
    /// True when the catalog has all that the cluster has ever told the node. False for a new store, which may be that of a node that lost
    /// its disk, until another node has told it of all.
    /// </summary>
    public bool IsAll { get; set; }

    /// <summary>The access keys, which go the same ways as bucket properties.</summary>
    public KnownKeys Access { get; } = new();

    public int LinearizableCount => _entries.Count(static entry => entry.Value.IsLinearizable);

    public BucketState StateOf(string bucket)
    {
        if (RegisterRecords.IsInternal(bucket)) return BucketState.Linearizable;
        // First: a reservation ends after the bucket has become linearizable.
        var isReserved = _reserved.ContainsKey(bucket = CellNames.OwnerOf(bucket));
        if (_entries.TryGetValue(bucket, out var entry) && entry.IsLinearizable) return BucketState.Linearizable;
        return isReserved ? BucketState.Reserved : BucketState.Plain;
    }

    /// <summary>What the node knows of one bucket, or of all.</summary>
    public KnownBuckets Tell(string? bucket = null)
    {
        var (isAll, reserved) = (IsAll, Reservations());
        ImmutableArray<WrittenBucket> written = bucket is null ? [.. ListWritten()] : FindWritten(bucket) is { } known ? [known] : [];
        return new(written, isAll) { Reservations = reserved, Deletions = deletions?.Unfinished };
    }

    /// <summary>To be read before the properties, which take a reservation's place.</summary>
    public ImmutableArray<BucketReservation> Reservations(TimeSpan olderThan = default) =>
    [
        .. _reserved.Where(each => time.GetElapsedTime(each.Value.Since) >= olderThan)
            .OrderBy(static each => each.Key, StringComparer.Ordinal)
            .Select(static each => new BucketReservation(each.Key, each.Value.Attempt)),
    ];

    public void Reserve(params IEnumerable<BucketReservation> reservations)
    {
        foreach (var (bucket, attempt) in reservations.Where(each => StateOf(each.Bucket) != BucketState.Linearizable))
        {
            _reserved.AddOrUpdate(bucket, (attempt, time.GetTimestamp()), (_, held) => (Math.Max(held.Attempt, attempt), held.Since));
            Changed?.Invoke(bucket);
        }
    }

    public void Release(BucketReservation ended)
    {
        if (_reserved.TryGetValue(ended.Bucket, out var held) && held.Attempt <= ended.Attempt)
            _reserved.TryRemove(KeyValuePair.Create(ended.Bucket, held));
        Changed?.Invoke(ended.Bucket);
    }

    /// <summary>What is known of a bucket.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="isStale">True when it is time to read it again. One caller is told so, and the next one after another interval, also when nothing could be read.</param>
    public BucketProperties? Find(string bucket, out bool isStale)
    {
        isStale = false;
        if (!_entries.TryGetValue(bucket, out var entry)) return null;
        isStale = time.GetElapsedTime(entry.AskedAt) > options.BucketRefreshInterval && _entries.TryUpdate(bucket, entry with { AskedAt = time.GetTimestamp() }, entry);
        return entry.Properties;
    }

    /// <summary>
    /// True when the properties were read from a quorum, or announced by who wrote them, since the node started: not merely kept from an earlier life, or taken from whoever could be asked.
    /// </summary>
    public bool IsCertain(string bucket) => _entries.TryGetValue(bucket, out var entry) && entry.IsCertain;

    /// <summary>True for a bucket whose values have a type, as far as the node knows.</summary>
    public bool HasType(string bucket) => _entries.TryGetValue(bucket, out var entry) && entry.Properties.Type is not null;

    /// <summary>Why the properties could not be looked up a moment ago; null when it is time to try.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="isStrict">True for a look-up that needs a quorum; one that does not may succeed where that fails.</param>
    public RequestError? FindFailure(string bucket, bool isStrict) =>
        _failures.TryGetValue((bucket, isStrict), out var failure) && time.GetElapsedTime(failure.At) < FailurePause ? failure.Error : null;

    /// <summary>Takes note that no quorum was met.</summary>
    public void Failed(string bucket, bool isStrict, RequestError error)
    {
        if (_failures.Count >= options.MaxCachedBuckets) _failures.Clear();
        _failures[(bucket, isStrict)] = (error, time.GetTimestamp());
    }

    /// <summary>The properties that somebody has given a bucket; null when none are known.</summary>
    public WrittenBucket? FindWritten(string bucket) =>
        _entries.TryGetValue(bucket, out var entry) && entry.IsWritten ? new WrittenBucket(bucket, entry.Properties, entry.Written) : null;

    /// <summary>All that <see cref="FindWritten"/> would find.</summary>
    public IReadOnlyList<WrittenBucket> ListWritten() =>
        [.. _entries.Where(static entry => entry.Value.IsWritten).Select(static entry => new WrittenBucket(entry.Key, entry.Value.Properties, entry.Value.Written))];

    /// <summary>Takes note of a bucket's properties, unless later ones are known; true when somebody has given it these and they were not known.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="properties">Its properties.</param>
    /// <param name="written">When they were written; the default for a bucket that has none of its own.</param>
    /// <param name="isCertain">See <see cref="IsCertain"/>.</param>
    public bool Learn(string bucket, BucketProperties properties, HybridTimestamp written, bool isCertain = true)
    {
        if (_entries.Count >= options.MaxCachedBuckets && !_entries.ContainsKey(bucket)) MakeRoom();
        var learnt = new Entry(properties, written, time.GetTimestamp(), isCertain);
        var isKnown = _entries.TryGetValue(bucket, out var known) && known.Rank.CompareTo(learnt.Rank) >= 0;
        _entries.AddOrUpdate(bucket, learnt, (_, known) => known.Rank.CompareTo(learnt.Rank) > 0
            ? known with { AskedAt = learnt.AskedAt }
            : learnt with { IsCertain = isCertain || (known.IsCertain && known.Written == written) });
        if (learnt.IsLinearizable) _reserved.TryRemove(bucket, out _);
        if (ForgetIfDropped(bucket)) return false;
        if (learnt.IsWritten) Changed?.Invoke(bucket);
        return learnt.IsWritten && !isKnown;
    }

    /// <summary>True for properties that were written before their bucket was dropped.</summary>
    public bool IsDropped(string bucket, HybridTimestamp written) => deletions?.IsDropped(bucket, written) == true;

    /// <summary>True if the entry is gone. A linearizable bucket keeps one, so that it never takes a plain write.</summary>
    public bool ForgetIfDropped(string bucket)
    {
        if (!_entries.TryGetValue(bucket, out var entry) || !IsDropped(bucket, entry.Written)) return false;
        var isChanged = entry.IsLinearizable
            ? _entries.TryUpdate(bucket, entry with { Properties = entry.Properties.AfterDrop() }, entry)
            : _entries.TryRemove(KeyValuePair.Create(bucket, entry));
        Changed?.Invoke(bucket);
        return isChanged ? !entry.IsLinearizable : ForgetIfDropped(bucket);
    }

    /// <summary>Learns what the node has kept, and returns what it is to keep.</summary>
    public BucketCacheState Join(BucketCacheState kept)
    {
        foreach (var each in kept.Buckets)
            if (!_entries.TryGetValue(each.Bucket, out var entry) || entry.Written.Value < each.Written) Learn(each.Bucket, each.Read(), new HybridTimestamp(each.Written), isCertain: false);
        // Once: later, what was kept has reservations that have just ended.
        if (!_hasJoined) Reserve(kept.Reservations ?? []);
        _hasJoined = true;
        IsAll |= kept.IsAll;
        Access.Join(kept.AccessKeys ?? [], time.GetUtcNow());
        var reserved = Reservations();
        return BucketCacheState.Of(ListWritten(), IsAll, Access.All) with
        {
            AllKnowExpiry = kept.AllKnowExpiry,
            Reservations = reserved.IsEmpty ? null : [.. reserved],
        };
    }

    /// <summary>Buckets are few as a rule. If they are not, those that have nothing of their own go first, all at once: it is cheaper than to keep track of use.</summary>
    private void MakeRoom()
    {
        foreach (var (bucket, entry) in _entries)
            if (!entry.IsWritten) _entries.TryRemove(bucket, out _);
        if (_entries.Count < options.MaxCachedBuckets) return;
        // A node that forgot a linearizable bucket could take a plain write to it.
        foreach (var (bucket, entry) in _entries)
            if (!entry.IsLinearizable) _entries.TryRemove(bucket, out _);
    }

    private sealed record Entry(BucketProperties Properties, HybridTimestamp Written, long AskedAt, bool IsCertain)
    {
        public bool IsWritten => Written != default;

        public bool IsLinearizable => Properties.Consistency == Consistency.Linearizable;

        /// <summary>A bucket stays linearizable, whatever the clocks say.</summary>
        public (bool IsLinearizable, long Written) Rank => (IsLinearizable, Written.Value);
    }
}

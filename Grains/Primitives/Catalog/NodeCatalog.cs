using System.Collections.Concurrent;

namespace OrleansKv.Primitives.Catalog;

/// <summary>The version of the catalog by which this node serves requests. Reads take no lock.</summary>
internal sealed class NodeCatalog(DeletionTable deletions, ReplicationTable replication)
{
    private readonly TaskCompletionSource _known = new();
    private CatalogState _state = CatalogState.Empty;

    /// <summary>Raised with the name of a bucket whose entry may have changed.</summary>
    public event Action<string>? Learned;

    /// <summary>Raised when <see cref="CatalogState.HistoryUntil"/> has changed.</summary>
    public event Action? HistoryKept;

    /// <summary>Raised when the peers that this node trusts may have changed.</summary>
    public event Action? TrustChanged;

    public CatalogState State => Volatile.Read(ref _state);

    /// <summary>Completes when the node has tried to catch up after its start. A node without a stored copy must have succeeded.</summary>
    public Task Known => _known.Task;

    /// <summary>True from when this node or a peer is found to have metadata from before the catalog, until there is a catalog.</summary>
    public bool AwaitsImport
    {
        get => Volatile.Read(ref field) && State.Version == 0;
        set => Volatile.Write(ref field, value);
    }

    /// <summary>True from when a peer says that its catalog has access keys, until this node has a catalog.</summary>
    public bool ExpectsKeys
    {
        get => Volatile.Read(ref field) && State.Version == 0;
        set
        {
            if (Interlocked.Exchange(ref field, value) != value) TrustChanged?.Invoke();
        }
    }

    /// <summary>True from when a node of its cluster shows that the level is below 3, until this node has a catalog.</summary>
    public bool ExpectsLowLevel
    {
        get => Volatile.Read(ref field) && State.Version == 0;
        set => Volatile.Write(ref field, value);
    }

    /// <summary>True while a majority has said that there is no catalog yet, and no peer has shown an earlier release.</summary>
    public bool IsOfNewCluster => State.Version == 0 && Known.IsCompleted && !AwaitsImport && !ExpectsLowLevel;

    /// <summary>The node has set aside the plain values of all buckets that got their kind up to this version.</summary>
    public long CheckedUpTo { get; set; }

    /// <summary>By bucket, the reservation under which this node had no keys. It need not search for plain values afterwards.</summary>
    public ConcurrentDictionary<string, long> FoundEmpty { get; } = new(StringComparer.Ordinal);

    public void SetKnown() => _known.TrySetResult();

    public void Update(Func<CatalogState, CatalogState> update, IEnumerable<string> changedBuckets)
    {
        var (before, after) = (State, State);
        ImmutableInterlocked.Update(ref _state, state => after = update(before = state));
        if (after.Deletions != before.Deletions || after.ForgottenUpTo != before.ForgottenUpTo)
            deletions.Learn([.. after.Deletions.Values], after.ForgottenUpTo);
        if (after.Links != before.Links || after.Copies != before.Copies || (before.Version == 0 && after.Version > 0))
        {
            var links = after.Links.Values;
            replication.SetLinks([.. links.Select(static each => each.Link)]);
            replication.Learn(new() { Checkpoints = [.. links.SelectMany(static each => each.Starts)], Copies = [.. after.Copies.Values] });
        }

        if (after.Level != before.Level || after.Keys != before.Keys || after.Members != before.Members) TrustChanged?.Invoke();
        if (after.HistoryUntil != before.HistoryUntil) HistoryKept?.Invoke();
        foreach (var bucket in changedBuckets) Learned?.Invoke(bucket);
    }

    public BucketEntry? Find(string bucket) => State.Buckets.TryGetValue(bucket, out var entry) ? entry : null;

    /// <summary>Null for a bucket without partitions.</summary>
    public string? SeparatorOf(string bucket) => Find(bucket)?.Properties?.PartitionBy;

    /// <summary>The properties that somebody has given a bucket; null if it has the defaults.</summary>
    public WrittenBucket? FindWritten(string bucket) =>
        Find(bucket) is { Properties: { } properties } entry ? new(bucket, properties, new(entry.Written)) : null;

    public BucketState StateOf(string bucket) =>
        RegisterRecords.IsInternal(bucket) ? BucketState.Linearizable : Find(CellNames.OwnerOf(bucket)) switch
        {
            { Properties.Consistency: Consistency.Linearizable } => BucketState.Linearizable,
            { ReservedFor: not null } => BucketState.Reserved,
            _ => BucketState.Plain,
        };

    /// <summary>
    /// The catalog's version in which the bucket last changed its kind, or 0. Calls between coordinators and replicas carry it, so that no
    /// quorum is counted by an old N.
    /// </summary>
    public long KindVersionOf(string bucket) => Find(CellNames.OwnerOf(bucket))?.KindVersion() ?? 0;

    /// <summary>The kind version that a request carries. While N rises, replicas take that of the old N and that of the new one.</summary>
    public long KindVersionFor(string bucket, int n) => Find(CellNames.OwnerOf(bucket)) switch
    {
        null => 0,
        { Raise: { SwitchedAt: > 0 } raise } when n == raise.To.N => raise.SwitchedAt,
        var entry => IsOutgrown(entry, n) ? entry.EmptiedAt() : entry.KindVersion(),
    };

    /// <summary>The version in which the bucket last changed its kind while it had no keys, or 0.</summary>
    public long EmptiedAt(string bucket) => Find(CellNames.OwnerOf(bucket))?.EmptiedAt() ?? 0;

    /// <summary>True if the bucket's N has risen above n, and writes no longer reach a quorum of n.</summary>
    public bool IsOutgrown(string bucket, int n) =>
        Find(RegisterRecords.OwnerOf(CellNames.OwnerOf(bucket))) is { } entry && IsOutgrown(entry, n);

    /// <summary>The N that the bucket had before it was ever raised, if it has n now.</summary>
    public int FirstNOf(string bucket, int n) => Find(bucket) is { } entry ? entry.Raised?.FirstN ?? entry.Raise?.From ?? n : n;

    /// <summary>False once it is certain that the node holds no plain value of the bucket, and takes none.</summary>
    public bool MayHoldPlain(string bucket) => !RegisterRecords.IsInternal(bucket)
        && (Find(bucket) is not { } entry || !entry.IsFenced()
            || (entry.KindSince > CheckedUpTo && FoundEmpty.GetValueOrDefault(bucket, -1) != entry.ReservedAt));

    private static bool IsOutgrown(BucketEntry entry, int n) => entry.Raised is not null && n < (entry.Raise?.From ?? entry.Properties?.N);
}

/// <summary>Whether a bucket takes writes that are not decided by consensus.</summary>
internal enum BucketState
{
    Plain,

    /// <summary>A change of its kind is not decided yet.</summary>
    Reserved,
    Linearizable,
}

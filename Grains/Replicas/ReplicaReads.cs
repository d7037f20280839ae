using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Replicas;

/// <summary>Reads what a <see cref="Replica"/> has committed. It never serves a value that fails its checksum.</summary>
internal sealed class ReplicaReads(
    KeyRangeId id, IRangeStore store, CurrentRing ring, RangeCompleteness completeness, ICommitObserver[] observers, StoreFailure failure,
    Func<string, BucketState> stateOf, Func<string, bool> hasType, NodeCatalog? catalog, DeletionTable deletions, IWitness? witness,
    ILogger logger)
{
    /// <summary>Registers that are being reaped here, and are gone on all other replicas. Nothing may copy them any more.</summary>
    public HashSet<ObjectKey> LastCopies { get; } = [];

    /// <summary>
    /// True for a coordinator that goes by an older layout of the range: the replicas that it asks may have no quorum in common with those
    /// that requests by the newer one ask. One that goes by a newer one knows better than this replica, as long as the node is in the ring
    /// at all.
    /// </summary>
    public bool IsStale(long ringVersion)
    {
        var own = ring.Snapshot;
        var version = own.VersionOf(id.Range);
        if (ringVersion == version) return false;
        return ringVersion < version || !own.Contains(id.Node);
    }

    /// <inheritdoc cref="RangeCompleteness.IsWithheld"/>
    public bool IsWithheld => completeness.IsWithheld(id.Range);

    public void ThrowIfWithheld()
    {
        if (IsWithheld) throw new RangeWithheldException();
    }

    /// <inheritdoc cref="IWitness.IsUnsure"/>
    public bool IsUnsure(string bucket, long ringVersion) => witness?.IsUnsure(id.Range, ringVersion, bucket) == true;

    /// <summary>Answers a read at once, on any thread; null where it takes a turn of its own.</summary>
    public ReadReply? TryRead(ObjectKey key, long ringVersion)
    {
        if (IsStale(ringVersion)) return Replies.StaleRing;
        if (IsWithheld) return null;
        var (upTo, isUnsure) = (CompleteUpTo(key, ringVersion), IsUnsure(key.Bucket, ringVersion));
        return store.TryRead(key, out var set) ? ReplyOf(key, set, Math.Min(upTo, CompleteUpTo(key, ringVersion)), isUnsure) : null;
    }

    public async ValueTask<ReadReply> ReadAsync(ObjectKey key, long ringVersion)
    {
        if (IsStale(ringVersion)) return Replies.StaleRing;
        try
        {
            // As of before the read, which may take so long that what it finds is filled over meanwhile, and as of after it, which may have
            // found damage.
            var (before, isUnsure) = (CompleteUpTo(key, ringVersion), IsUnsure(key.Bucket, ringVersion));
            var set = await ReadRecordAsync(key);
            isUnsure |= IsUnsure(key.Bucket, ringVersion);
            if (ReplyOf(key, set, Math.Min(before, CompleteUpTo(key, ringVersion)), isUnsure) is { } reply) return reply;
        }
        catch (RecordDamagedException)
        {
            // Answered like content that fails its checksum.
        }
        catch (StoreFailedException exception)
        {
            failure.Report(exception);
            throw;
        }

        logger.StoredContentDamaged(id);
        return Replies.Corrupt;
    }

    /// <summary>Answers, on any thread, that the replica holds the version set of a digest; null where its index does not say so.</summary>
    public ReadReply? TryAnswerSame(ObjectKey key, long ringVersion, uint digest)
    {
        if (IsWithheld || IsUnsure(key.Bucket, ringVersion)) return null;
        // As of before and after the look, as with a read.
        var before = CompleteUpTo(key, ringVersion);
        if (IsStale(ringVersion) || store.FindDigest(key) != digest || deletions.FindUnfinished(key) is not null || IsFenced(key))
            return null;
        var upTo = Math.Min(before, CompleteUpTo(key, ringVersion));
        return WithKind(key, upTo == int.MaxValue ? Replies.Same : new ReadReply(ReadStatus.Same, null, upTo));
    }

    /// <summary>The digest of what the replica holds of a key, on any thread; null where that takes more than a look.</summary>
    public uint? FindDigest(ObjectKey key) => IsWithheld ? null : store.FindDigest(key);

    /// <summary>The ballot of a linearizable key's record, on any thread; null where that takes more than a look.</summary>
    public long? FindBallot(ObjectKey key) => IsWithheld ? null : RecordFingerprint.BallotOf(store.FindFingerprint(key));

    /// <summary>What the store has of a key; null when it has nothing, or nothing that may be passed on.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<VersionSet?> ReadSoundAsync(ObjectKey key)
    {
        try
        {
            return !LastCopies.Contains(key) && await ReadRecordAsync(key) is { } set && set.Verify() ? set : null;
        }
        catch (RecordDamagedException)
        {
            return null;
        }
    }

    /// <summary>Reads keys from the first one on, as many as fit into so many bytes, but one at least.</summary>
    /// <param name="count">How many there are.</param>
    /// <param name="keyAt">Each of them; null for one that is not there.</param>
    /// <param name="withValues">False: as for a digest read.</param>
    /// <param name="maxBytes">The most bytes.</param>
    /// <param name="atOnce">How many to read ahead: the disk answers each after a while.</param>
    public async ValueTask<FetchReply> ReadAllAsync(int count, Func<int, ObjectKey?> keyAt, bool withValues, int maxBytes, int atOnce)
    {
        try
        {
            var versions = ImmutableArray.CreateBuilder<KeyVersions>();
            var reads = new Queue<(ObjectKey Key, ValueTask<VersionSet?> Set)?>(atOnce);
            var (begun, handled, bytes) = (0, 0, 0L);
            for (; handled < count; handled++)
            {
                for (; begun < count && begun < handled + atOnce; begun++)
                    reads.Enqueue(keyAt(begun) is { } next ? (next, ReadSoundAsync(next)) : null);
                if (reads.Dequeue() is not var (key, read) || await read is not { } set) continue;
                var held = new KeyVersions(key, withValues ? set : set.WithoutValues());
                bytes += ExchangeSize.Of(key, held.Set);
                if (versions.Count > 0 && bytes > maxBytes) break;
                versions.Add(held);
            }

            return new FetchReply(ExchangeStatus.Ok, handled, versions.DrainToImmutable());
        }
        catch (IOException exception)
        {
            return NotRead(exception);
        }
    }

    /// <summary>What the store holds, with its values unchecked.</summary>
    /// <exception cref="RecordDamagedException">The record is damaged.</exception>
    /// <exception cref="RangeWithheldException">The range may hold reaped versions.</exception>
    public async ValueTask<VersionSet?> ReadRecordAsync(ObjectKey key)
    {
        try
        {
            // Before and after: the store may be found old, or the record be removed, while it is read.
            ThrowIfWithheld();
            var set = await store.ReadAsync(key);
            ThrowIfWithheld();
            return set;
        }
        catch (RecordDamagedException)
        {
            foreach (var observer in observers) observer.OnDamaged(key);
            throw;
        }
    }

    public FetchReply NotRead(IOException exception)
    {
        if (exception is not RangeWithheldException) logger.StoreNotRead(id, exception.Reason());
        return new FetchReply(ExchangeStatus.StoreFailed, 0, []);
    }

    /// <summary>A restored disk may lack only votes, and a crash without syncs may take only plain records.</summary>
    /// <remarks>A range that lacks nothing needs no look at the bucket.</remarks>
    private int CompleteUpTo(ObjectKey key, long ringVersion) =>
        completeness.CompleteUpTo(id.Range, ringVersion, RecordKinds.All) == int.MaxValue ? int.MaxValue : completeness.CompleteUpTo(
            id.Range, ringVersion, stateOf(key.Bucket) == BucketState.Linearizable ? RecordKinds.Votes : RecordKinds.Plain);

    private bool IsFenced(ObjectKey key) => stateOf(key.Bucket) != BucketState.Plain || hasType(key.Bucket);

    private ReadReply? ReplyOf(ObjectKey key, VersionSet? set, int upTo, bool isUnsure)
    {
        if (ReplyOf(set, upTo) is not { } reply) return null;
        if (IsFenced(key) || set?.IsRegister() == true) reply = reply with { IsFenced = true };
        if (isUnsure) reply = reply with { IsUnsure = true };
        return WithKind(key, deletions.FindUnfinished(key) is { } deletion ? reply with { Deletion = deletion } : reply);
    }

    private ReadReply WithKind(ObjectKey key, ReadReply reply) =>
        catalog?.KindVersionOf(key.Bucket) is > 0 and long version ? reply with { KindVersion = version } : reply;

    /// <summary>Null where what was read is damaged.</summary>
    private static ReadReply? ReplyOf(VersionSet? set, int upTo)
    {
        if (set is null) return upTo == int.MaxValue ? Replies.Missing : new ReadReply(ReadStatus.Missing, null, upTo);
        return set.Verify() ? new ReadReply(ReadStatus.Found, set, upTo) : null;
    }

    private static class Replies
    {
        public static readonly ReadReply Missing = new(ReadStatus.Missing, null);
        public static readonly ReadReply Corrupt = new(ReadStatus.Corrupt, null);
        public static readonly ReadReply StaleRing = new(ReadStatus.StaleRing, null);
        public static readonly ReadReply Same = new(ReadStatus.Same, null);
    }
}

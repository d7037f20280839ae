using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Coordination.Buckets;

/// <summary>Finds a bucket's properties in this node's copy of the catalog.</summary>
internal sealed class BucketLookup(Peers peers, ClusterCatalog catalog, BucketsInUse inUse)
{
    /// <summary>Backups and older stores have properties as objects of this bucket. Clients cannot name it.</summary>
    internal const string ReservedBucket = SyncedWrites.Buckets;

    private static readonly TimeSpan DecisionPoll = TimeSpan.FromMilliseconds(20);

    public static RequestError BeingDecided { get; } =
        new(KvErrorCode.QuorumNotMet, "The bucket's consistency, type or n is changing, and this node has not heard the decision yet.");

    public static BucketProperties Linearizable { get; } =
        new(RegisterRecords.InternalN, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins, Consistency.Linearizable);

    /// <summary>The properties of a bucket that has none of its own. N may exceed the number of nodes.</summary>
    public BucketProperties Defaults => peers.Options.DefaultBucket;

    /// <summary>The properties of <see cref="ReservedBucket"/>.</summary>
    public BucketProperties Reserved =>
        Linearizable with { N = Math.Min(3, peers.Ring.Snapshot.MostMembers), Consistency = Consistency.Strong };

    /// <summary>The properties by which to run a request. It waits only while the node starts.</summary>
    public ValueTask<(RequestError? Error, BucketProperties? Properties)> FindAsync(string bucket, DateTimeOffset deadline) =>
        peers.Catalog.Known.IsCompleted ? new((null, PropertiesOf(bucket))) : FindLaterAsync(bucket, deadline);

    /// <summary>The same for a client's request. While the catalog is in doubt, it fails unless the bucket's kind is known.</summary>
    public ValueTask<(RequestError? Error, BucketProperties? Properties)> FindTrustedAsync(string bucket, DateTimeOffset deadline) =>
        peers.Catalog.Known.IsCompleted && !catalog.Doubt.IsInDoubt ? FindAsync(bucket, deadline) : FindInDoubtAsync(bucket, deadline);

    /// <summary>Null if a client may be told that the catalog lacks something.</summary>
    public async ValueTask<RequestError?> CheckCatalogAsync(DateTimeOffset deadline)
    {
        if (!await Waits.EndsWithinAsync(peers.Catalog.Known, Waits.Half(peers, deadline), peers.Time)) return ClusterCatalog.NotKnown;
        await catalog.ConfirmAsync(deadline);
        return catalog.Doubt.Refuse();
    }

    /// <summary>True for a bucket whose values have a type. Their cells are stored under another bucket's name.</summary>
    public bool HasType(string bucket) => !bucket.StartsWith('$') && PropertiesOf(bucket).Type is not null;

    /// <summary>How many replicas a key of the bucket has at present: fewer than N in a small cluster.</summary>
    public int ReplicasOf(BucketProperties bucket) => peers.Ring.Snapshot.ReplicasOf(bucket.N);

    public BucketState StateOf(string bucket) => peers.Catalog.StateOf(bucket);

    /// <summary>Waits until the bucket is no longer reserved.</summary>
    public async Task<(RequestError? Error, BucketProperties? Properties)> FindDecidedAsync(string bucket, DateTimeOffset deadline)
    {
        while (StateOf(bucket) == BucketState.Reserved)
        {
            if (peers.Time.GetUtcNow() + DecisionPoll >= deadline) return (BeingDecided, null);
            await Task.Delay(DecisionPoll, peers.Time);
        }
        return await FindAsync(bucket, deadline);
    }

    /// <summary>The newest properties if a majority answers. Otherwise the newest that the reachable nodes know.</summary>
    public async Task<BucketResult> ReadAsync(string bucket, DateTimeOffset deadline)
    {
        await catalog.SyncAsync(peers.Time.GetUtcNow() + Waits.Half(peers, deadline));
        var (error, properties) = await FindTrustedAsync(bucket, deadline);
        return new BucketResult(error, properties);
    }

    /// <summary>A client's answer, which also tells of a raise of N. That lasts until writes no longer need the old quorum.</summary>
    public BucketResult WithRaise(string bucket, BucketResult result) =>
        result.Properties is { } found && RaisingTo(bucket) is { } n ? result with { Properties = found with { RaisingTo = n } } : result;

    /// <summary>The buckets whose N rises, by name and with the new N; null if there are none.</summary>
    public ImmutableArray<BucketCopies>? FindRaising()
    {
        var found = peers.Catalog.State.Buckets.Keys.Select(bucket => new BucketCopies(bucket, RaisingTo(bucket) ?? 0))
            .Where(static each => each.N > 0).OrderBy(static each => each.Bucket, StringComparer.Ordinal).ToImmutableArray();
        return found.IsEmpty ? null : found;
    }

    /// <summary>The properties as far as this node knows them now.</summary>
    public BucketProperties PropertiesOf(string bucket) => RegisterRecords.OwnerOf(CellNames.OwnerOf(bucket)) switch
    {
        ReservedBucket => Reserved,
        RegisterRecords.Decisions or RegisterRecords.Scripts => Linearizable,
        var owner when RegisterRecords.IsTransactions(owner) => Linearizable with { N = RegisterRecords.ReplicasOf(owner) },
        var owner => peers.Catalog.Find(owner)?.Properties ?? Defaults,
    };

    private int? RaisingTo(string bucket) =>
        peers.Catalog.Find(bucket)?.Raise?.To.N ?? peers.Ring.Snapshot.State.Raise?.Buckets.GetValueOrDefault(bucket)?.To;

    private async ValueTask<(RequestError? Error, BucketProperties? Properties)> FindInDoubtAsync(string bucket, DateTimeOffset deadline)
    {
        var found = await FindAsync(bucket, deadline);
        if (found.Error is not null || await IsKindKnownAsync(bucket, deadline)) return found;
        await catalog.ConfirmAsync(deadline);
        return !await IsKindKnownAsync(bucket, deadline) && catalog.Doubt.Refuse() is { } error
            ? (error, null)
            : await FindAsync(bucket, deadline);
    }

    /// <summary>A linearizable bucket stays so. One that was set up as eventual is to stay writable, even if it is empty.</summary>
    private async ValueTask<bool> IsKindKnownAsync(string bucket, DateTimeOffset deadline)
    {
        if (!catalog.Doubt.IsInDoubt || bucket.StartsWith('$')) return true;
        if (peers.Catalog.Find(bucket)?.Properties is { Consistency: not Consistency.Strong }) return true;
        if (catalog.Doubt.Informants is not [_, ..] nodes) return false;
        var asked = inUse.AskAsync(bucket, nodes);
        return await Waits.EndsWithinAsync(asked, Waits.Half(peers, deadline), peers.Time) && await asked;
    }

    private async ValueTask<(RequestError? Error, BucketProperties? Properties)> FindLaterAsync(string bucket, DateTimeOffset deadline) =>
        await Waits.EndsWithinAsync(peers.Catalog.Known, (deadline - peers.Time.GetUtcNow()) / 2, peers.Time)
            ? await FindAsync(bucket, deadline)
            : (ClusterCatalog.NotKnown, null);
}

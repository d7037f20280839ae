using OrleansKv.Storage;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Replicas;

/// <summary>What all replicas of a node share.</summary>
internal sealed record ReplicaNode(
    INodeStore Store, StoreFailure Failure, RangeCompleteness Completeness, CurrentRing Ring, HybridLogicalClock Clock, TimeProvider Time,
    VersioningOptions Options, Func<string, BucketState> StateOf, NodeMemory Memory)
{
    /// <summary>A transaction's remembered answer has the values that it read. A larger one must not use up a full disk.</summary>
    internal const int MaxFreeAnswerBytes = 64 << 10;

    public DeletionTable Deletions { get; init; } = new();

    public ICommitJournal? Journal { get; init; }

    public ICommitHistory? History { get; init; }

    public NodeCatalog? Catalog { get; init; }

    public IWitness? Witness { get; init; }

    public NodeMarks? Marks { get; init; }

    public NodeHorizon? Horizon { get; init; }

    /// <summary>Whether all nodes can read <see cref="WriteReply.Replaces"/>.</summary>
    public Func<bool> MayNameRecords { get; init; } = static () => true;

    public DiskLevel Disk => Store.Disk?.Level ?? DiskLevel.Normal;

    /// <summary>False for a client's write, which has a kind version, if the node may have forgotten the bucket's kind.</summary>
    public ValueTask<bool> KnowsKindAsync(ObjectKey key, long? kindVersion) =>
        kindVersion is not null && Witness is { MayLackCatalog: true } ? new(Witness.KnowsKindAsync(key.Bucket)) : new(true);

    public bool IsMisplaced(int range, ObjectKey key) =>
        KeySpace.IsMisplaced(key, Catalog?.Find(key.Bucket), range, Ring.Snapshot.KeyRanges);

    /// <summary>Whether a change would store a new value in space that is reserved. The cluster's own records always fit.</summary>
    public bool LacksSpaceFor(ObjectKey key, VersionSet held, VersionSet next, bool mayUseReserve) =>
        Disk > (mayUseReserve ? DiskLevel.Full : DiskLevel.Normal)
        && (next.IsRegister() ? AddsToRegister(key, held, next) : AddsValue(key, held, next));

    /// <summary>Whether a register's first record fits. A transaction that only reads or deletes must lock missing keys too.</summary>
    public bool HasMemoryFor(ObjectKey key, VersionSet record) =>
        Memory.Admits(key, mayUseReserve: true) || (record.HasIntent() && !StoredIntents.PossibleValues(record).Any());

    /// <summary>A value counts when it is staged. So locks, commits and aborts add none.</summary>
    private static bool AddsToRegister(ObjectKey key, VersionSet held, VersionSet next)
    {
        if (RegisterRecords.IsInternal(key.Bucket) && !(StoredIntents.IntentOf(next)?.Staged?.Content.Value.Length > MaxFreeAnswerBytes))
            return false;
        return ValuesOf(next).Except(ValuesOf(held)).Any();

        static IEnumerable<(uint, long)> ValuesOf(VersionSet set) =>
            StoredIntents.PossibleValues(set).Select(static value => (value.Content.Checksum, value.Written));
    }

    private static bool AddsValue(ObjectKey key, VersionSet held, VersionSet next) =>
        (CellNames.IsBucket(key.Bucket) ? CellExpiry.EndOf(next) > 0 : !key.Bucket.StartsWith('$'))
        && next.Siblings.Any(added => !added.Content.IsTombstone && !held.Siblings.Any(old => old.Dot == added.Dot));
}

using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>What all replicas of a node share.</summary>
internal sealed record ReplicaNode(
    INodeStore Store, StoreFailure Failure, RangeCompleteness Completeness, CurrentRing Ring, HybridLogicalClock Clock, TimeProvider Time,
    VersioningOptions Options, Func<string, BucketState> StateOf, NodeMemory Memory)
{
    public DeletionTable Deletions { get; init; } = new();

    public ICommitJournal? Journal { get; init; }

    public NodeCatalog? Catalog { get; init; }

    public DiskLevel Disk => Store.Disk?.Level ?? DiskLevel.Normal;

    /// <summary>Whether a change would store a new value in space that is reserved. The cluster's own records always fit.</summary>
    public bool LacksSpaceFor(ObjectKey key, VersionSet held, VersionSet next, bool mayUseReserve) =>
        Disk > (mayUseReserve ? DiskLevel.Full : DiskLevel.Normal) && AddsValue(key, held, next);

    private static bool AddsValue(ObjectKey key, VersionSet held, VersionSet next) =>
        (CellNames.IsBucket(key.Bucket) ? CellExpiry.EndOf(next) > 0 : !key.Bucket.StartsWith('$'))
        && next.Siblings.Any(added => !added.Content.IsTombstone && !held.Siblings.Any(old => old.Dot == added.Dot));
}

using OrleansKv.Access;

namespace OrleansKv.Ring;

/// <summary>Gives up dead nodes although that may lose writes. The grain of <see cref="IPlanGrain"/> has it.</summary>
[Alias("kv.IRecoveryGrain"), DefaultGrainType("plan")]
internal interface IRecoveryGrain : IGrainWithIntegerKey
{
    /// <summary>Without names, shows what a recovery would do. With the names of exactly the absent members, gives those up.</summary>
    [Alias("Recover"), ResponseTimeout("00:02:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RecoveryReply> RecoverAsync(ImmutableArray<string> dead);

    /// <summary>Commits a plan even if it may lose writes. The caller names exactly the nodes that it gives up.</summary>
    [Alias("CommitAtRisk"), ResponseTimeout("00:01:00"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<RingPlanReply> CommitAtRiskAsync(string id, ImmutableArray<string> dead);
}

/// <summary>A recovery, or the reason why there can be none.</summary>
[GenerateSerializer, Immutable, Alias("kv.RecoveryReply")]
internal sealed record RecoveryReply([property: Id(0)] string? Refusal, [property: Id(1)] RecoveryView? View = null);

/// <summary>What a recovery keeps, and what it may lose.</summary>
/// <param name="Cluster">The cluster's identity.</param>
/// <param name="Survivors">The members that answer.</param>
/// <param name="Refilling">Those of them whose store is new, damaged or old.</param>
/// <param name="Dead">The members that are given up.</param>
/// <param name="CatalogVersion">The newest version that a survivor has.</param>
/// <param name="KeyRanges">The number of key ranges.</param>
/// <param name="Buckets">The risk for each bucket.</param>
/// <param name="Plan">The plan that restores the copies; null if nothing was changed.</param>
[GenerateSerializer, Immutable, Alias("kv.RecoveryView")]
internal sealed record RecoveryView(
    [property: Id(0)] string Cluster,
    [property: Id(1)] ImmutableArray<string> Survivors,
    [property: Id(2)] ImmutableArray<string> Refilling,
    [property: Id(3)] ImmutableArray<string> Dead,
    [property: Id(4)] long CatalogVersion,
    [property: Id(5)] int KeyRanges,
    [property: Id(6)] ImmutableArray<BucketRisk> Buckets,
    [property: Id(7)] string? Plan = null);

/// <summary>What a bucket may lose when dead nodes are given up.</summary>
/// <param name="Bucket">Its name; null for all buckets with the default properties.</param>
/// <param name="LostRanges">Key ranges that have no intact home replica left.</param>
/// <param name="StaleRanges">Other key ranges that have lost a whole write quorum, and so may lack acknowledged writes.</param>
[GenerateSerializer, Immutable, Alias("kv.BucketRisk")]
internal sealed record BucketRisk([property: Id(0)] string? Bucket, [property: Id(1)] int LostRanges, [property: Id(2)] int StaleRanges);

/// <summary>What a plan that gives up dead nodes may lose.</summary>
/// <param name="Dead">The nodes that it gives up.</param>
/// <param name="Incomplete">Nodes that an earlier plan gave up and whose ranges are not copied yet, and nodes that are refilled.</param>
/// <param name="KeyRanges">The number of key ranges.</param>
/// <param name="Buckets">The buckets at risk.</param>
[GenerateSerializer, Immutable, Alias("kv.PlanRisk")]
internal sealed record PlanRisk(
    [property: Id(0)] ImmutableArray<string> Dead,
    [property: Id(1)] ImmutableArray<string> Incomplete,
    [property: Id(2)] int KeyRanges,
    [property: Id(3)] ImmutableArray<BucketRisk> Buckets);

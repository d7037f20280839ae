using OrleansKv.Access;
using OrleansKv.Coordination.Catalog;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Access;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Hosting;

/// <summary>Tells load balancers what this node can do for clients, without a call to another node.</summary>
internal sealed class HealthChecks(
    Peers peers, AccessLookup access, RequestRunner runner, RangeCompleteness completeness, CatalogDoubt doubt, AutoJoin autoJoin,
    TransferProgress transfers)
{
    public NodeHealth Check() => CheckQuorums() with { Lack = FindLack() };

    /// <summary>Only a new or damaged store depends on other nodes here, so a cold start passes without a quorum.</summary>
    private string? FindLack() => autoJoin.Lack
        ?? (transfers.Status.Refilling || access.State == AccessState.Unknown
            ? "This node is being refilled, or has not met enough other nodes to know."
            : null);

    private NodeHealth CheckQuorums()
    {
        // A new node refuses all requests until most others have told it whether access keys are in force.
        if (access.State == AccessState.Unknown) return new NodeHealth(IsWritable: false, HasMajority: false, IsFull: false);
        var table = peers.Replicas;
        var reached = ReachedNodes.Of(peers, table.Ring);
        var (isWritable, writeTrouble) = CheckWrites(table, reached);
        var (hasMajority, majorityTrouble) = CheckMajority(table, reached);
        var condition = peers.ConditionOf(peers.Node);
        return new NodeHealth(isWritable, hasMajority, runner.WasFull)
        {
            WriteTrouble = writeTrouble,
            MajorityTrouble = majorityTrouble,
            Handicap = HandicapOf(condition),
            HasFitterPeer = condition is not null && reached.HasFitterThan(condition),
        };
    }

    private static string? HandicapOf(NodeCondition? condition) => condition switch
    {
        { Cause: Ailment.DiskWrites } => "This node is sick: its disk's writes are slow, or hang.",
        { Cause: Ailment.DiskReads } => "This node is sick: its disk's reads are slow, or hang.",
        { Cause: Ailment.Stalls } => "This node is sick: it pauses, or its network loses packets.",
        { IsDrained: true } => "This node is drained.",
        _ => null,
    };

    /// <summary>All nodes lack the same ranges. So a check passes while some are left, or clients would lose those too.</summary>
    private static (bool Passes, string? Trouble) Judge(int lacking, int all, string what) =>
        (lacking < all, lacking == 0 ? null : $"{lacking} of {all} key ranges have {what}: replicas are down, or are being refilled.");

    private (bool Passes, string? Trouble) CheckWrites(ReplicaTable table, ReachedNodes reached)
    {
        var bucket = peers.Options.DefaultBucket;
        var isReached = Enumerable.Range(0, table.Ring.KeyRanges).All(range =>
        {
            var homes = table.HomeReplicas(range, bucket.N);
            var needed = NeededReplicas.Of(bucket.W, bucket.N).Among(homes, table);
            var takers = bucket.Consistency == Consistency.Eventual ? reached.Names : homes.Select(static home => home.Node);
            return takers.Where(node => reached.Contains(node) && needed.Counts(node, table)).Skip(needed.Count - 1).Any();
        });
        if (!isReached || bucket.Consistency == Consistency.Eventual) return (isReached, null);
        // A replica that is being refilled takes writes. But it does not count for the strict read with which a change begins.
        var complete = Math.Min(NeededReplicas.Of(bucket.R, bucket.N).Count, NeededReplicas.Of(bucket.W, bucket.N).Count);
        return Judge(reached.CountRangesWithFewerComplete(complete), table.Ring.KeyRanges, "no strict quorum");
    }

    private (bool Passes, string? Trouble) CheckMajority(ReplicaTable table, ReachedNodes reached)
    {
        // A new node has no vote until it has met most of the others, so two nodes of three cannot begin alone.
        if (!reached.AreMost || (!completeness.IsRemembered && table.Ring.Contains(peers.Node))) return (false, null);
        if (doubt.Reason is not null) return (false, "No majority: a node may have forgotten changes of buckets and access keys.");
        if (!reached.AreMostWithVotes) return (false, "No majority: too few nodes can vote. The others are down, or are being refilled.");
        var (passes, trouble) = Judge(reached.CountRangesWithoutMajority(), table.Ring.KeyRanges, "no majority");
        // No failure: a slow disk still votes, and a node counts as sick for a while after it has recovered.
        return trouble is null && reached.NeedsSickVote()
            ? (true, "A majority needs a sick node: strict requests are as slow as that, and fail if it hangs.")
            : (passes, trouble);
    }
}

using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Walks;

/// <summary>The key ranges in which a listing would find no key of a bucket. Each is judged by the replicas that it would ask.</summary>
internal sealed class EmptyRanges(Peers peers, ReplicaTable table, int n, NeededReplicas needed, RangeHolders first, RangeHolders second)
{
    private const int NodesPerRange = 3;

    private readonly bool _haveAllAnswered = table.Ring.Nodes.All(second.Answered.Contains);

    /// <summary>The cost of the search, in listed ranges. A range takes about six calls, and the search two for each node.</summary>
    public static int CostInRanges(int nodes) => (nodes + NodesPerRange - 1) / NodesPerRange;

    /// <summary>
    /// Asks the nodes twice. Each is a fallback of some ranges and a home replica of others, and home replicas must come last: what a
    /// fallback has handed off before its first answer, they have by their second.
    /// </summary>
    public static async Task<EmptyRanges> FindAsync(Peers peers, string bucket, int n, NeededReplicas needed)
    {
        // A late node must leave the page the time to go through the ranges.
        var (table, within) = (peers.Replicas, peers.Options.ReplicaTimeout / 4);
        var nodes = table.Ring.Nodes.Where(node => peers.IsReachable(node) && !peers.StandingOf(node).IsLate());
        var first = await RangeHolders.AskAsync(peers, table.Ring, nodes, bucket, within);
        var second = await RangeHolders.AskAsync(peers, table.Ring, table.Ring.Nodes.Where(first.Answered.Contains), bucket, within);
        return new EmptyRanges(peers, table, n, needed, first, second);
    }

    public bool Contains(int range)
    {
        if (first.ByRange.Contains(range) || second.ByRange.Contains(range)) return false;
        var homes = table.HomeReplicas(range, n);
        return homes.Count(home => second.Answered.Contains(home.Node)) >= needed.Among(homes, table).Count
            && (_haveAllAnswered || new FallbackList(peers, table, range, homes, DateTimeOffset.MaxValue, isLocal: false).Keepers()
                .All(keeper => first.Answered.Contains(keeper.Node)));
    }
}

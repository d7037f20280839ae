using System.Collections.Concurrent;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Transactions;

/// <summary>Picks a transaction's table. Each key range has one for each N. Safe on any thread.</summary>
internal sealed class TableChoice(Peers peers, ConsensusCalls links)
{
    private readonly ConcurrentDictionary<(int N, int Range), int> _tables = new();

    /// <summary>The lowest number whose key falls into the range. So tables need no placement of their own.</summary>
    public int In(int n, int range) => _tables.GetOrAdd(
        (n, range),
        static (place, ring) =>
            Enumerable.Range(0, int.MaxValue).First(table => ring.RangeOf(TransactionTable.KeyOf(place.N, table)) == place.Range),
        peers);

    /// <summary>The table on the replicas of a key, which the transaction needs anyway.</summary>
    public int Beside(int n, ObjectKey key) => In(n, peers.RangeOf(key));

    /// <summary>The first table that this node proposes for. All its transactions then share rounds, and save messages.</summary>
    public int? Own(int n)
    {
        if (peers.RoleOf(peers.Node) > RoleRank.Holds) return null;
        var ring = peers.Ring.Snapshot;
        for (var range = 0; range < ring.KeyRanges; range++)
        {
            var homes = ring.LayoutOf(range).ReadList;
            if (homes[0] == peers.Node && homes.Take(n).Count(links.IsUp) >= QuorumArithmetic.Majority(Math.Min(n, homes.Length)))
                return In(n, range);
        }

        return null;
    }
}

using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Quorums;

/// <summary>Picks the replicas for a read that asks no more of them than must answer.</summary>
internal static class NearestReplicas
{
    /// <summary>
    /// The replicas of the best standing. Among those, this node's own, then the ones that are about as fast as the fastest of the others,
    /// by turns, then the rest.
    /// </summary>
    public static ImmutableArray<ReplicaReference> Choose(Peers peers, ImmutableArray<ReplicaReference> homes, int count, uint turn)
    {
        Span<(Standing Standing, int Speed, int Turn, int Place)> ranks = stackalloc (Standing, int, int, int)[homes.Length];
        var (own, fastest) = (-1, TimeSpan.MaxValue);
        for (var i = 0; i < homes.Length; i++)
        {
            ranks[i] = (peers.StandingOf(homes[i].Node), 0, 0, i);
            if (homes[i].Node == peers.Node) own = i;
            else if (MedianOf(i) is var median && median < fastest && ranks[i].Standing == Standing.Well) fastest = median;
        }

        var others = own < 0 ? homes.Length : homes.Length - 1;
        // A read that joins a batch costs no message.
        for (var i = 0; i < homes.Length; i++)
            if (i != own && homes[i].IsGathering) turn = (uint)AmongOthers(i);
        for (var i = 0; i < homes.Length; i++)
        {
            if (i == own) continue;
            ranks[i].Speed = MedianOf(i) / 2 > fastest ? 2 : 1;
            ranks[i].Turn = (AmongOthers(i) + others - (int)(turn % others)) % others;
        }

        ranks.Sort();
        var chosen = ImmutableArray.CreateBuilder<ReplicaReference>(count);
        foreach (var rank in ranks[..count]) chosen.Add(homes[rank.Place]);
        return chosen.MoveToImmutable();

        TimeSpan MedianOf(int place) => homes[place].Calls.Latency(isLarge: false).Median;

        int AmongOthers(int place) => own >= 0 && place > own ? place - 1 : place;
    }
}

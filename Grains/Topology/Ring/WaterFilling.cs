namespace OrleansKv.Topology.Ring;

/// <summary>
/// The fair share of each node: its weight's share of the home replicas, as far as durability allows. No node holds a key range twice; with at
/// least n zones no zone does, and with fewer every zone holds each range at least once. What a full node or zone cannot take flows over to the
/// others in proportion to their weights, like water poured into vessels of different width.
/// </summary>
internal static class WaterFilling
{
    /// <summary>The share of each node: how many home replicas it holds per key range, 0 to 1; the shares sum to n, or to the number of nodes.</summary>
    /// <param name="weights">The weight of each node.</param>
    /// <param name="zones">The zone of each node, numbered from 0 without gaps.</param>
    /// <param name="n">The number of home replicas of a key range.</param>
    public static double[] Shares(int[] weights, int[] zones, int n)
    {
        if (n >= weights.Length) return [.. weights.Select(static _ => 1.0)];
        var zoneWeights = new int[zones.Max() + 1];
        for (var i = 0; i < weights.Length; i++) zoneWeights[zones[i]] += weights[i];
        if (n > zoneWeights.Length) return ByNode(weights, zones, zoneWeights, n);
        // A zone holds a range at most once, so the zones are the vessels and nodes divide what their zone got.
        var zoneShares = Fill(zoneWeights, n);
        return [.. weights.Select((weight, i) => zoneShares[zones[i]] * weight / zoneWeights[zones[i]])];
    }

    /// <summary>Fewer zones than n: the nodes are the vessels, except in a zone whose weight is worth less than one replica: it holds exactly one.</summary>
    private static double[] ByNode(int[] weights, int[] zones, int[] zoneWeights, int n)
    {
        var lifted = new HashSet<int>();
        while (true)
        {
            var shares = Fill([.. weights.Select((weight, i) => lifted.Contains(zones[i]) ? 0 : weight)], n - lifted.Count);
            var zoneShares = new double[zoneWeights.Length];
            for (var i = 0; i < weights.Length; i++) zoneShares[zones[i]] += shares[i];
            // Lifting a zone to one replica lowers the water for the others, so a zone once too low stays too low.
            var before = lifted.Count;
            lifted.UnionWith(Enumerable.Range(0, zoneWeights.Length).Except(lifted).Where(zone => zoneShares[zone] < 1 - 1e-9).ToArray());
            if (lifted.Count == before)
                return [.. weights.Select((weight, i) => lifted.Contains(zones[i]) ? (double)weight / zoneWeights[zones[i]] : shares[i])];
        }
    }

    /// <summary>Divides <paramref name="amount"/> by weight among vessels that hold at most 1 each.</summary>
    private static double[] Fill(int[] weights, int amount)
    {
        var shares = new double[weights.Length];
        var (rest, left) = (weights.Sum(static weight => (long)weight), amount);
        foreach (var i in Enumerable.Range(0, weights.Length).Where(i => weights[i] > 0).OrderByDescending(i => weights[i]))
        {
            var isFull = left > 0 && weights[i] * (long)left >= rest;
            shares[i] = isFull ? 1 : (double)weights[i] * left / rest;
            if (!isFull) continue;
            left--;
            rest -= weights[i];
        }

        return shares;
    }
}

namespace OrleansKv.Topology.Ring;

/// <summary>What changes between two rings of one cluster for buckets that keep n replicas: which home replicas each node gains and loses.</summary>
internal sealed class RingDifference
{
    private readonly ILookup<string, int> _gained;
    private readonly ILookup<string, int> _lost;

    /// <summary>Compares two rings.</summary>
    /// <exception cref="ArgumentException">The rings differ in the number of key ranges, or n is out of bounds.</exception>
    public RingDifference(HashRing before, HashRing after, int n)
    {
        if (before.KeyRanges != after.KeyRanges)
            throw new ArgumentException($"A ring of {before.KeyRanges} key ranges never becomes one of {after.KeyRanges}.", nameof(after));
        _gained = Missing(after, before, n);
        _lost = Missing(before, after, n);
        Moved = _gained.Sum(static ranges => ranges.Count());

        var changed = before.Members.Except(after.Members).Union(after.Members.Except(before.Members)).Select(static member => member.Node);
        var growth = changed.Distinct(StringComparer.Ordinal).Select(node => _gained[node].Count() - _lost[node].Count()).ToArray();
        // With n or fewer nodes a range has as many home replicas as there are nodes: a leaving node's are not replaced then.
        var added = before.KeyRanges * (Math.Min(n, after.Members.Length) - Math.Min(n, before.Members.Length));
        Minimum = growth.Where(static count => count > 0).Sum() + Math.Max(0, added - growth.Sum());
    }

    /// <summary>The number of home replicas that are new on their node: what has to be copied.</summary>
    public int Moved { get; }

    /// <summary>
    /// The least that any two rings move in which the joining, leaving and reweighted nodes hold as many home replicas as in these: what those
    /// nodes gain, and what the others must gain to make up for the rest. For one joining node what it holds; for one leaving node what it held.
    /// </summary>
    public int Minimum { get; }

    /// <summary>The key ranges of which a node becomes a home replica, ascending.</summary>
    public ImmutableArray<int> Gained(string node) => [.. _gained[node]];

    /// <summary>The key ranges of which a node is no longer a home replica, ascending.</summary>
    public ImmutableArray<int> Lost(string node) => [.. _lost[node]];

    /// <summary>The key ranges of each node by which it is a home replica in one ring and not in the other.</summary>
    private static ILookup<string, int> Missing(HashRing here, HashRing there, int n)
    {
        var homes = Enumerable.Range(0, here.KeyRanges).SelectMany(range =>
            here.HomeReplicas(range, n).ToArray().Except(there.HomeReplicas(range, n).ToArray()).Select(node => (Node: node, Range: range)));
        return homes.ToLookup(static home => home.Node, static home => home.Range, StringComparer.Ordinal);
    }
}

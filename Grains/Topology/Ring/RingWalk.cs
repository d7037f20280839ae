namespace OrleansKv.Topology.Ring;

/// <summary>
/// The clockwise walk over the vnode tokens: from the end of a key range, the nodes in the order in which their nearest tokens come
/// (Karger et al. 1997; DeCandia et al. 2007, section 6.2, strategy 3). A node's distance counts in strides: a node of stride 2 is reached twice as early.
/// </summary>
/// <remarks>
/// The first n distinct nodes of a plain walk favour light nodes and zones: a heavy one is met often, but counts once. A longer stride for
/// those that should hold much of the ring brings what the walk gives close to the fair shares, so that the load bound seldom binds; a
/// bound that binds is what makes a membership change move more than its share.
/// </remarks>
internal sealed class RingWalk
{
    /// <summary>The longest stride; the shortest is 1.</summary>
    private const double MaxStride = 2;

    private readonly ulong[] _positions;
    private readonly int[] _nodes;
    private readonly double[] _strides;
    private readonly int _keyRanges;

    /// <summary>Makes a walk.</summary>
    /// <param name="members">The members; a node's index is its place here.</param>
    /// <param name="zones">The zone of each node, numbered from 0 without gaps.</param>
    /// <param name="shares">The fair share of each node for the usual n.</param>
    /// <param name="parameters">The ring's parameters.</param>
    public RingWalk(IReadOnlyList<RingMember> members, int[] zones, double[] shares, RingParameters parameters)
    {
        _strides = StridesOf(members, zones, shares);
        _keyRanges = parameters.KeyRanges;
        var tokens = members.SelectMany((member, node) => Enumerable.Range(0, member.Weight * parameters.TokensPerWeight)
            .Select(index => (Position: KeySpace.TokenOf(member.Node, index), Node: node))).ToArray();
        Array.Sort(tokens);
        _positions = [.. tokens.Select(token => (ulong)(token.Position >> 64))];
        _nodes = [.. tokens.Select(token => token.Node)];
    }

    private static double[] StridesOf(IReadOnlyList<RingMember> members, int[] zones, double[] shares)
    {
        var zoneShares = new double[zones.Max() + 1];
        var zoneWeights = new double[zoneShares.Length];
        for (var i = 0; i < zones.Length; i++)
        {
            zoneShares[zones[i]] += shares[i];
            zoneWeights[zones[i]] += members[i].Weight;
        }

        if (zoneShares.Length == 1 || members.Count <= RingBuilder.UsualReplicas) return [.. shares.Select(Stride)];
        if (zoneShares.Length >= RingBuilder.UsualReplicas) return [.. zones.Select(zone => Stride(zoneShares[zone]))];
        // Every zone is met for certain; the weights only decide which zones are met more often than once.
        return [.. zones.Select(zone => Math.Min(MaxStride, zoneWeights[zone] / zoneWeights.Min()))];
    }

    /// <summary>
    /// Between the plain walk (1) and the exact correction, -ln(1 - share) / share for a walk past many nodes: the exact one is endless for a share
    /// of 1 and changes so much with the membership that it moves more than it saves. Measured to move least among such curves.
    /// </summary>
    private static double Stride(double share) => 1 / (1 - Math.Min(share, 1) * Math.Min(share, 1) / 2);

    /// <summary>The first nodes of the walk of a key range, nearest first.</summary>
    /// <param name="range">The key range.</param>
    /// <param name="count">How many nodes, at most the number of members.</param>
    public Step[] From(int range, int count)
    {
        var end = range == _keyRanges - 1 ? 0 : (ulong)(KeySpace.StartOf(range + 1, _keyRanges) >> 64);
        var at = Array.BinarySearch(_positions, end);
        at = at < 0 ? ~at : at;
        while (at > 0 && at < _positions.Length && _positions[at - 1] == end)
            at--;

        var seen = new bool[_strides.Length];
        var steps = new List<Step>(Math.Min(seen.Length, count * 3));
        var reach = double.PositiveInfinity;
        for (var walked = 0; walked < _positions.Length && steps.Count < seen.Length; walked++, at++)
        {
            if (at == _positions.Length)
                at = 0;
            double distance = unchecked(_positions[at] - end);
            // No unseen node can now come before the first `count` seen ones, whatever its stride.
            if (distance > reach)
                break;
            var node = _nodes[at];
            if (seen[node])
                continue;
            seen[node] = true;
            steps.Add(new Step(node, distance, distance / _strides[node]));
            if (steps.Count == count)
                reach = distance * MaxStride;
        }
        steps.Sort(static (left, right) => (left.Strides, left.Node).CompareTo((right.Strides, right.Node)));
        return [.. steps.Take(count)];
    }

    /// <summary>A node on the walk.</summary>
    /// <param name="Node">The node.</param>
    /// <param name="Distance">How far its nearest token is from the end of the key range, where the ring is 2^64 long.</param>
    /// <param name="Strides">The distance in strides of the node: the order of the walk.</param>
    internal readonly record struct Step(int Node, double Distance, double Strides);
}

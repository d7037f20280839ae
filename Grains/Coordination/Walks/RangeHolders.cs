using OrleansKv.Coordination.Quorums;
using OrleansKv.Listing;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Walks;

/// <summary>Which nodes may hold keys of each range. It takes one call to a node, and saves those to its empty replicas.</summary>
/// <param name="Answered">The nodes that have answered under the caller's ring. The others may hold any range.</param>
/// <param name="ByRange">Those of them that may hold keys.</param>
internal sealed record RangeHolders(IReadOnlySet<string> Answered, ILookup<int, string> ByRange)
{
    /// <summary>A node that fails is only left out. The caller then asks its replicas, and reports what is wrong with them.</summary>
    /// <remarks><paramref name="bucket"/>: as in <see cref="INodeRangesGrain.FindRangesAsync"/>.</remarks>
    public static async Task<RangeHolders> AskAsync(
        Peers peers, RingSnapshot ring, IEnumerable<string> nodes, string? bucket, TimeSpan within)
    {
        var answers = await peers.AskAllAsync(nodes, (INodeRangesGrain node) => node.FindRangesAsync(ring.Version, bucket), within);
        var told = answers.Where(static answer => answer.Value is not null).ToList();
        return new RangeHolders(
            told.Select(static answer => answer.Key).ToHashSet(StringComparer.Ordinal),
            told.SelectMany(static answer => answer.Value!.Value, static (answer, range) => (Range: range, Node: answer.Key))
                .ToLookup(static held => held.Range, static held => held.Node));
    }
}

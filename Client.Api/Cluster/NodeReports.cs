using System.Collections.Immutable;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>What all nodes say, put together.</summary>
internal sealed class NodeReports(ImmutableArray<NodeView> nodes)
{
    private readonly ILookup<string, KeyValuePair<string, MemberStatus>> _seenBy = nodes
        .SelectMany(static node => node.Report?.Opinions ?? [], static (node, opinion) => (node, opinion))
        .ToLookup(static each => each.opinion.Node, static each => KeyValuePair.Create(each.node.Node, each.opinion.Status));

    /// <summary>A failed exchange counts against the other replica. Without any exchange, the node itself has just started.</summary>
    private readonly ILookup<string, int> _outOfDate = nodes
        .SelectMany(static node => node.Report?.AntiEntropy.OutOfDate ?? [], static (node, pair) => (node, pair))
        .ToLookup(static each => each.pair.HasFailed ? each.pair.Peer : each.node.Node, static each => each.pair.Range);

    /// <summary>What nodes believe of one, by their names.</summary>
    public ImmutableSortedDictionary<string, MemberStatus> SeenBy(string node) =>
        ImmutableSortedDictionary.Create<string, MemberStatus>(StringComparer.Ordinal).SetItems(_seenBy[node]);

    /// <summary>How many replicas of a node are not known to hold what the other home replicas hold.</summary>
    public int ReplicasOutOfDate(string node) => _outOfDate[node].Distinct().Count();

    /// <summary>The sums.</summary>
    public ClusterSummary Summarize()
    {
        var up = nodes.Count(static node => node is { Status: NodeStatus.Up, Belief: null or { Status: MemberStatus.Alive } });
        var suspected = nodes.Count(static node => node is { Status: NodeStatus.Up, Belief.Status: MemberStatus.Suspect });
        var reports = nodes.Select(static node => node.Report).OfType<NodeReport>().ToList();
        return new ClusterSummary(
            up, suspected, nodes.Length - up - suspected, [.. nodes.Where(static node => node.Report is null).Select(static node => node.Node)],
            reports.SelectMany(static report => report.AntiEntropy.OutOfDate).Select(static pair => pair.Range).Distinct().Count(),
            reports.Sum(static report => report.Hints.Sum(static hints => hints.Count)), reports.Sum(static report => report.Hints.Sum(static hints => hints.Bytes)),
            reports.Sum(static report => report.Reaping.Pending),
            reports.Count == 0 ? null : Math.Round(reports.Max(static report => report.AntiEntropy.Oldest).TotalSeconds, 3));
    }
}

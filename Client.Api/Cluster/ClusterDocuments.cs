using System.Collections.Immutable;
using System.Text.Json.Serialization;
using OrleansKv.AntiEntropy;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Coordination;
using OrleansKv.Handoff;
using OrleansKv.Membership;
using OrleansKv.Reaping;
using OrleansKv.Scrub;
using OrleansKv.Traffic;
using OrleansKv.Transfer;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>The cluster as the API shows it; see <see cref="ClusterView"/>.</summary>
internal sealed record ClusterDocument(
    string Name,
    string AnsweredBy,
    string Version,
    int KeyRanges,
    long RingVersion,
    BucketDocument Defaults,
    int MaxValueBytes,
    ClusterSummary Summary,
    ImmutableArray<NodeDocument> Nodes)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public CatalogDocument? Catalog { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<BucketCopies>? Raising { get; init; }

    /// <summary>That of the answering front door, if it is not a part of a node.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public OverloadReport? FrontDoorOverload { get; init; }

    /// <inheritdoc cref="FrontDoorOverload"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<NodeTrouble>? FrontDoorTroubles { get; init; }

    public static ClusterDocument Of(ClusterView view) => new(
        view.Name, view.AnsweredBy, view.Version, view.KeyRanges, view.RingVersion, BucketDocument.Of(view.Defaults), view.MaxValueBytes,
        new NodeReports(view.Nodes).Summarize(), [.. view.Nodes.Select(NodeDocument.Of)])
    {
        Catalog = CatalogDocument.Of(view),
        FewerCopies = view.FewerCopies,
        Raising = view.Raising,
    };
}

/// <summary>The cluster's state in a few numbers, over all nodes that answered.</summary>
/// <param name="Up">Nodes that are active and that the answering node has alive.</param>
/// <param name="Suspected">Active nodes that it suspects.</param>
/// <param name="Down">All others.</param>
/// <param name="Unanswered">The nodes that did not answer: what they would add to the other numbers is missing.</param>
/// <param name="RangesOutOfDate">Key ranges of which some node does not know that all home replicas hold the same.</param>
/// <param name="Hints">Hints outstanding.</param>
/// <param name="HintBytes">Bytes of their values, roughly.</param>
/// <param name="Tombstones">Keys that wait to be forgotten.</param>
/// <param name="OldestExchangeSeconds">Age of the exchange that is the oldest; null when no node answered.</param>
internal sealed record ClusterSummary(
    int Up, int Suspected, int Down, ImmutableArray<string> Unanswered, int RangesOutOfDate, long Hints, long HintBytes, long Tombstones,
    double? OldestExchangeSeconds)
{
    /// <summary>Nodes that count as up, and are sick.</summary>
    public int Sick { get; init; }

    /// <summary>Nodes that count as up, and are drained.</summary>
    public int Drained { get; init; }

    /// <summary>Nodes, up or down, that have a full disk, full memory or an expired certificate.</summary>
    public int Troubled { get; init; }
}

/// <summary>The nodes as the API shows them.</summary>
/// <param name="AnsweredBy">The node that answers.</param>
/// <param name="Nodes">Every configured node.</param>
internal sealed record NodesDocument(string AnsweredBy, ImmutableArray<NodeDocument> Nodes)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<BucketCopies>? FewerCopies { get; init; }

    public static NodesDocument Of(ClusterView view)
    {
        var reports = new NodeReports(view.Nodes);
        return new(view.AnsweredBy, [.. view.Nodes.Select(node => NodeDocument.Of(node, reports))]) { FewerCopies = view.FewerCopies };
    }
}

/// <summary>A configured node as the API shows it. What the answering node knows of it is left out where it knows nothing, and what the node says itself where it did not answer.</summary>
internal sealed record NodeDocument(string Node, string Zone, int Weight, NodeRole Role, NodeStatus Status, string? Address)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public MemberView? Belief { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ConditionDocument? Condition { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<NodeTrouble>? Troubles { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public OverloadReport? Overload { get; init; }

    /// <summary>What other nodes and itself believe of it, by their names.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableSortedDictionary<string, MemberStatus>? SeenBy { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? ReplicasOutOfDate { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<HintsView>? Hints { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public AntiEntropyDocument? AntiEntropy { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ReapingDocument? Reaping { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ScrubStatus? Scrub { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<RefusedCommand>? RefusedCommands { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ReadRepairCounts? ReadRepairs { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NodeLoad? Load { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public TransferStatus? Transfer { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? ClockOffsetSeconds { get; init; }

    /// <summary>Makes the document of a view, without the details of what nodes say.</summary>
    public static NodeDocument Of(NodeView node) => new(node.Node, node.Zone, node.Weight, node.Role, node.Status, node.Address)
    {
        Belief = node.Belief,
        Condition = node.Condition is { } condition ? ConditionDocument.Of(condition) : null,
        Troubles = node.Troubles?.AddRange(node.Report?.Troubles ?? []) ?? node.Report?.Troubles,
        Overload = node.Report?.Overload,
    };

    /// <summary>Makes the document of a view, with what nodes say.</summary>
    public static NodeDocument Of(NodeView node, NodeReports reports) => Of(node) with
    {
        SeenBy = reports.SeenBy(node.Node),
        ReplicasOutOfDate = reports.ReplicasOutOfDate(node.Node),
        Hints = node.Report?.Hints,
        AntiEntropy = node.Report is { } report ? AntiEntropyDocument.Of(report.AntiEntropy) : null,
        Reaping = node.Report is { } same ? ReapingDocument.Of(same.Reaping) : null,
        Scrub = node.Report?.Scrub,
        RefusedCommands = node.Report?.RefusedCommands,
        ReadRepairs = node.Report?.ReadRepairs,
        Load = node.Report?.Load,
        Transfer = node.Report?.AntiEntropy.Transfer,
        ClockOffsetSeconds = node.Report?.ClockOffset is { } offset ? Math.Round(offset.TotalSeconds, 3) : null,
    };
}

/// <summary>How a node's exchanges stand, in short; see <see cref="AntiEntropySummary"/>.</summary>
internal sealed record AntiEntropyDocument(
    bool Paused, int Running, int Ranges, int RangesOutOfDate, long KeysOutOfDate, double OldestExchangeSeconds, long Exchanges, long Failures, RepairRoundDocument? Round)
{
    public static AntiEntropyDocument Of(AntiEntropySummary summary) => new(
        summary.IsPaused, summary.Running, summary.Ranges, summary.OutOfDate.Select(static pair => pair.Range).Distinct().Count(), summary.KeysOutOfDate,
        Math.Round(summary.Oldest.TotalSeconds, 3), summary.Exchanges, summary.Failures, summary.Round is { } round ? RepairRoundDocument.Of([round]) : null);
}

/// <summary>How a node gets on with forgetting what was deleted; see <see cref="ReapStatus"/>.</summary>
internal sealed record ReapingDocument(long Tombstones, int Confirmed, long Reaped, double? LastRoundSeconds, string? WaitsFor)
{
    public static ReapingDocument Of(ReapStatus status) => new(
        status.Pending, status.Confirmed, status.Reaped, status.LastRound is { } age ? Math.Round(age.TotalSeconds, 3) : null, status.WaitsFor);
}

/// <summary>Where a key lives, as the API shows it; see <see cref="LocateResult"/>.</summary>
internal sealed record LocateDocument(string Bucket, string Key, string Hash, int Range, int N, ImmutableArray<ReplicaView> Replicas)
{
    /// <summary>Makes the document of a result without an error.</summary>
    public static LocateDocument Of(LocateResult result) =>
        new(result.Key.Bucket, result.Key.Key, result.Hash, result.Range, result.N, result.Replicas);
}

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

    public ClusterSummary Summarize()
    {
        var up = nodes.Where(static node => node is { Status: NodeStatus.Up, Belief: null or { Status: MemberStatus.Alive } }).ToList();
        var suspected = nodes.Count(static node => node is { Status: NodeStatus.Up, Belief.Status: MemberStatus.Suspect });
        var reports = nodes.Select(static node => node.Report).OfType<NodeReport>().ToList();
        return new ClusterSummary(
            up.Count, suspected, nodes.Length - up.Count - suspected,
            [.. nodes.Where(static node => node.Report is null).Select(static node => node.Node)],
            reports.SelectMany(static report => report.AntiEntropy.OutOfDate).Select(static pair => pair.Range).Distinct().Count(),
            reports.Sum(static report => report.Hints.Sum(static hints => hints.Count)), reports.Sum(static report => report.Hints.Sum(static hints => hints.Bytes)),
            reports.Sum(static report => report.Reaping.Pending),
            reports.Count == 0 ? null : Math.Round(reports.Max(static report => report.AntiEntropy.Oldest).TotalSeconds, 3))
        {
            Sick = up.Count(static node => node.Condition is { Cause: not Ailment.None }),
            Drained = up.Count(static node => node.Condition is { IsDrained: true }),
            Troubled = nodes.Count(static node => (node.Troubles ?? node.Report?.Troubles) is not null),
        };
    }
}

using System.Collections.Immutable;
using OrleansKv.AntiEntropy;

namespace OrleansKv.Client.Api.Repair;

/// <summary>How repair stands.</summary>
/// <param name="Rounds">The last round of each node, put together by id.</param>
/// <param name="Nodes">Every node.</param>
internal sealed record RepairDocument(ImmutableArray<RepairRoundDocument> Rounds, ImmutableArray<NodeRepairDocument> Nodes)
{
    /// <summary>Makes the document of what the nodes answered.</summary>
    public static RepairDocument Of(ImmutableArray<NodeRepairStatus> nodes) => new(
        [.. nodes.Select(node => node.Status?.Round).OfType<RepairRoundStatus>().GroupBy(round => round.Id).Select(RepairRoundDocument.Of)],
        [.. nodes.Select(NodeRepairDocument.Of)]);
}

/// <summary>How the anti-entropy of a node stands; all but the first two are null when it did not answer.</summary>
internal sealed record NodeRepairDocument(
    string Node,
    string? Failure,
    bool? Paused,
    int? Running,
    long? Exchanges,
    long? Failures,
    long? KeysRepaired,
    long? BytesMoved,
    long? TreesRebuilt,
    ImmutableArray<RangeRepairDocument>? Ranges)
{
    /// <summary>Makes the document of what a node answered.</summary>
    public static NodeRepairDocument Of(NodeRepairStatus node) => new(
        node.Node, node.Failure, node.Status?.IsPaused, node.Status?.Running, node.Status?.Exchanges, node.Status?.Failures, node.Status?.KeysRepaired,
        node.Status?.Bytes, node.Status?.TreesRebuilt, node.Status is { } status ? [.. status.Ranges.Select(RangeRepairDocument.Of)] : null);
}

/// <summary>How a range of a node stands with another home replica.</summary>
internal sealed record RangeRepairDocument(int Range, string Peer, double? AgeSeconds, long OutOfDate, string? Failure)
{
    /// <summary>Makes the document of a status.</summary>
    public static RangeRepairDocument Of(RangeExchangeStatus status) => new(status.Range, status.Peer, status.Age?.TotalSeconds, status.OutOfDate, status.Failure);
}

/// <summary>A repair round over all nodes that answered.</summary>
internal sealed record RepairRoundDocument(string Id, bool Ended, int Exchanges, int Done, int Failed, long Keys, long Bytes)
{
    /// <summary>Adds up the parts of a round.</summary>
    public static RepairRoundDocument Of(IEnumerable<RepairRoundStatus> parts) => parts
        .Select(part => new RepairRoundDocument(part.Id, part.HasEnded, part.Total, part.Done, part.Failed, part.Keys, part.Bytes))
        .Aggregate((left, right) => new RepairRoundDocument(
            left.Id, left.Ended && right.Ended, left.Exchanges + right.Exchanges, left.Done + right.Done, left.Failed + right.Failed,
            left.Keys + right.Keys, left.Bytes + right.Bytes));
}

/// <summary>A repair round that began.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Exchanges">The exchanges that belong to it.</param>
/// <param name="Unreached">Nodes that take no part because they did not answer.</param>
internal sealed record RepairStartedDocument(string Id, int Exchanges, ImmutableArray<string> Unreached);

/// <summary>What came of pausing or resuming.</summary>
/// <param name="Paused">What the nodes were told.</param>
/// <param name="Unreached">Nodes that did not answer.</param>
internal sealed record PauseDocument(bool Paused, ImmutableArray<string> Unreached);

using System.Collections.Immutable;
using System.Globalization;
using OrleansKv.AntiEntropy;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Transfer;

namespace OrleansKv.Client.Api.Repair;

/// <summary>Starts repair rounds, shows how they stand, pauses anti-entropy and sets its pace.</summary>
internal sealed class RepairEndpoints(ClusterGrains grains, ICoordinators coordinators, ProblemWriter problems)
{
    /// <summary>Begins a repair round.</summary>
    public async Task StartAsync(HttpContext context)
    {
        var query = RepairQuery.Parse(context.Request.QueryString.Value);
        var started = await grains.Repair.StartAsync(query.Range, query.Node).AsTask().WaitAsync(context.RequestAborted);
        if (started.Refusal is { } refusal)
            throw new BadInputException(refusal);
        if (started.Exchanges == 0 && !started.Unreached.IsEmpty)
        {
            await problems.WriteAsync(context, ProblemKind.ClusterUnavailable, $"No repair has begun: {string.Join(", ", started.Unreached)} did not answer.");
        }
        else
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            await JsonText.WriteAsync(
                context, new RepairStartedDocument(started.Id, started.Exchanges, started.Unreached), ApiJson.Default.RepairStartedDocument);
        }
    }

    /// <summary>How repair stands.</summary>
    public async Task GetAsync(HttpContext context)
    {
        var nodes = await coordinators.AskAsync((IRepairGrain repair, CancellationToken _) => repair.GetStatusAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, RepairDocument.Of(nodes), ApiJson.Default.RepairDocument);
    }

    /// <summary>Pauses anti-entropy on all nodes.</summary>
    public Task PauseAsync(HttpContext context) => SetPausedAsync(context, isPaused: true);

    /// <summary>Resumes anti-entropy on all nodes.</summary>
    public Task ResumeAsync(HttpContext context) => SetPausedAsync(context, isPaused: false);

    /// <summary>Sets the pace of transfers on all nodes.</summary>
    public async Task SetPaceAsync(HttpContext context)
    {
        var (percent, repair) = (ReadPercent(context.Request.QueryString.Value), grains.Repair);
        var setting = (repair as IPaceGrain ?? repair.AsReference<IPaceGrain>()).SetPaceAsync(percent).AsTask();
        var unreached = await setting.WaitAsync(context.RequestAborted);
        await JsonText.WriteAsync(context, new PaceDocument(percent, unreached), ApiJson.Default.PaceDocument);
    }

    private static int? ReadPercent(string? query)
    {
        int? percent = null;
        for (var reader = new QueryReader(query); reader.Read();)
        {
            if (reader.Name is not "percent")
                throw new BadInputException($"The query parameter '{reader.Name}' is not known here; known is: percent.");
            var value = reader.DecodeValue();
            var isNumber = int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number);
            if (percent is not null || !isNumber || number is < 1 or > 100)
                throw new BadInputException($"percent is '{value}'; it must be one number from 1 to 100.");
            percent = number;
        }

        return percent;
    }

    private async Task SetPausedAsync(HttpContext context, bool isPaused)
    {
        var nodes = await grains.Repair.SetPausedAsync(isPaused).AsTask().WaitAsync(context.RequestAborted);
        var unreached = nodes.Where(node => node.Status is null).Select(node => node.Node);
        await JsonText.WriteAsync(context, new PauseDocument(isPaused, [.. unreached]), ApiJson.Default.PauseDocument);
    }
}

/// <summary>What to repair.</summary>
/// <param name="Range">A key range; null for all.</param>
/// <param name="Node">A node's ranges; null for those of all.</param>
internal readonly record struct RepairQuery(int? Range, string? Node)
{
    public static RepairQuery Parse(string? text)
    {
        var query = default(RepairQuery);
        var reader = new QueryReader(text);
        while (reader.Read()) query = query.With(reader.Name, reader.DecodeValue());
        return query;
    }

    private RepairQuery With(ReadOnlySpan<char> name, string value) => name switch
    {
        "range" when Range is null && int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var range) =>
            this with { Range = range },
        "range" => throw new BadInputException($"range is '{value}'; it must be the number of one key range."),
        "node" when Node is null && value.Length > 0 => this with { Node = value },
        "node" => throw new BadInputException($"node is '{value}'; it must be the name of one node."),
        _ => throw new BadInputException($"The query parameter '{name}' is not known here; known are: range, node."),
    };
}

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
/// <remarks><paramref name="Unreached"/>: nodes that take no part because they did not answer.</remarks>
internal sealed record RepairStartedDocument(string Id, int Exchanges, ImmutableArray<string> Unreached);

/// <summary>The pace that nodes were told, null for the automatic one, and the nodes that did not take it.</summary>
internal sealed record PaceDocument(int? Percent, ImmutableArray<string> Unreached);

/// <summary>What came of pausing or resuming.</summary>
/// <param name="Paused">What the nodes were told.</param>
/// <param name="Unreached">Nodes that did not answer.</param>
internal sealed record PauseDocument(bool Paused, ImmutableArray<string> Unreached);

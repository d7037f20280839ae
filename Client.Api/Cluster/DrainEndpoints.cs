using System.Collections.Immutable;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>Drains a node, and undoes that.</summary>
internal sealed class DrainEndpoints(ClusterGrains grains, ProblemWriter problems)
{
    public const string Path = "/v1/cluster/nodes/{name}/drain";

    public Task DrainAsync(HttpContext context) => SetAsync(context, isDrained: true);

    public Task UndoAsync(HttpContext context) => SetAsync(context, isDrained: false);

    private async Task SetAsync(HttpContext context, bool isDrained)
    {
        var node = (string)context.Request.RouteValues["name"]!;
        var cluster = grains.Cluster;
        var drains = cluster as IDrainGrain ?? cluster.AsReference<IDrainGrain>();
        var (status, detail) = await drains.SetDrainedAsync(node, isDrained).AsTask().WaitAsync(context.RequestAborted);
        await (status switch
        {
            DrainStatus.Done => JsonText.WriteAsync(
                context, new DrainDocument(node, isDrained, detail is null ? [] : [detail]), ApiJson.Default.DrainDocument),
            DrainStatus.UnknownNode => problems.WriteAsync(context, ProblemKind.NodeNotFound, detail!),
            DrainStatus.Refused => problems.WriteAsync(context, ProblemKind.DrainRefused, detail!),
            _ => problems.WriteAsync(context, ProblemKind.ClusterUnavailable, detail!),
        });
    }
}

/// <summary>A node's drain, as it is stored there and known to all nodes that are up.</summary>
internal sealed record DrainDocument(string Node, bool Drained, ImmutableArray<string> Warnings);

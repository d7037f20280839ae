using System.Collections.Immutable;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Scrub;

namespace OrleansKv.Client.Api.Repair;

/// <summary>Starts scrubs, and shows how they stand.</summary>
internal sealed class ScrubEndpoints(ClusterGrains grains, ICoordinators coordinators)
{
    public async Task StartAsync(HttpContext context)
    {
        var node = ReadNode(context.Request.QueryString.Value);
        var nodes = await grains.Scrub.RequestScrubAsync(node).AsTask().WaitAsync(context.RequestAborted);
        if (nodes.IsEmpty)
            throw new BadInputException($"'{node}' is no member of the ring.");
        context.Response.StatusCode = StatusCodes.Status202Accepted;
        await JsonText.WriteAsync(context, new ScrubDocument(nodes), ApiJson.Default.ScrubDocument);
    }

    public async Task GetAsync(HttpContext context)
    {
        var nodes = await coordinators.AskAsync(
            (IClusterScrubGrain scrub, CancellationToken _) => scrub.GetScrubsAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, new ScrubDocument(nodes), ApiJson.Default.ScrubDocument);
    }

    private static string? ReadNode(string? query)
    {
        string? node = null;
        for (var reader = new QueryReader(query); reader.Read();)
        {
            if (reader.Name is not "node")
                throw new BadInputException($"The query parameter '{reader.Name}' is not known here; known is: node.");
            var value = reader.DecodeValue();
            if (node is not null || value.Length == 0)
                throw new BadInputException($"node is '{value}'; it must be the name of one node.");
            node = value;
        }

        return node;
    }
}

/// <summary>How the scrubs of the nodes stand.</summary>
internal sealed record ScrubDocument(ImmutableArray<NodeScrubAnswer> Nodes);

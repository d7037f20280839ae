using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Membership;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>Answers questions about the cluster.</summary>
internal sealed class ClusterEndpoints(ICoordinators coordinators, ProblemWriter problems)
{
    /// <summary>The cluster as the answering node sees it, and what all nodes say in a few numbers.</summary>
    public async Task GetClusterAsync(HttpContext context)
    {
        var view = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetNodesAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, ClusterDocument.Of(view), ApiJson.Default.ClusterDocument);
    }

    /// <summary>The nodes alone, with what each of them says.</summary>
    public async Task GetNodesAsync(HttpContext context)
    {
        var view = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetNodesAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, NodesDocument.Of(view), ApiJson.Default.NodesDocument);
    }

    /// <summary>The ring as the answering node computes it.</summary>
    public async Task GetRingAsync(HttpContext context)
    {
        var view = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetRingAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, view, ApiJson.Default.RingView);
    }

    /// <summary>A key's preference list and what each home replica holds.</summary>
    public async Task LocateAsync(HttpContext context)
    {
        var key = RawPath.Of(context).GetKey();
        var result = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken cancellation) => cluster.LocateAsync(key, cancellation), context.RequestAborted);
        if (result.Error is not null)
            await problems.WriteAsync(context, result.Error);
        else
            await JsonText.WriteAsync(context, LocateDocument.Of(result), ApiJson.Default.LocateDocument);
    }
}

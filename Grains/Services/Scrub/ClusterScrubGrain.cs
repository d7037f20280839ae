using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Scrub;
using OrleansKv.Services.Access;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Services.Scrub;

/// <summary>Asks all nodes at once. One that is down does not hold up the others.</summary>
internal sealed class ClusterScrubGrain(Peers peers, AntiEntropyOptions options, ILogger<ClusterScrubGrain> logger)
    : WorkerGrain, IClusterScrubGrain, IOpenToClients
{
    private IEnumerable<string> Nodes => peers.Ring.Snapshot.Nodes.Order(StringComparer.Ordinal);

    public async ValueTask<ImmutableArray<NodeScrubAnswer>> RequestScrubAsync(string? node) =>
        [.. await Task.WhenAll(Nodes.Where(each => node is null || each == node).Select(each => AskAsync(each, requests: true)))];

    public async ValueTask<ImmutableArray<NodeScrubAnswer>> GetScrubsAsync() =>
        [.. await Task.WhenAll(Nodes.Select(each => AskAsync(each, requests: false)))];

    private async Task<NodeScrubAnswer> AskAsync(string node, bool requests)
    {
        if (node != peers.Node && (peers.Nodes.ContactWith(node) >= Standing.Away || peers.Nodes.Resigned.IsStopping(node)))
            return new(node, "the node is down", null);
        try
        {
            if (requests) return new(node, null, await WaitAsync(GrainFactory.GetGrain<IScrubGrain>(node).RequestAsync()));
            var report = await WaitAsync(GrainFactory.GetGrain<IRingGrain>(node).GetReportAsync());
            return new(node, null, report.Scrub?.ShownTo(Caller.Key));
        }
        catch (Exception exception)
        {
            logger.ScrubCallFailed(node, exception.Reason());
            return new(node, exception is TimeoutException ? "it did not answer in time" : "the call failed", null);
        }
    }

    private Task<T> WaitAsync<T>(ValueTask<T> call) => call.AsTask().WaitAsync(options.CallTimeout, peers.Time);
}

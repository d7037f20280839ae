using OrleansKv.Tool.Drill.Consensus;

namespace OrleansKv.Cluster.Network;

/// <summary>Lets a drill inject its faults into machines.</summary>
internal sealed class Hosts(Server[] nodes, Router router) : IFaultyNodes
{
    public IReadOnlyList<HttpClient> Doors { get; } = [.. nodes.Select(static node => node.Http)];

    public Task CutAsync(IReadOnlyList<(int From, int To)> links) => Task.Run(() =>
    {
        router.Heal();
        foreach (var from in links.GroupBy(link => nodes[link.From], link => nodes[link.To])) router.Drop([from.Key], [.. from]);
    });

    public Task KillAsync(int node) => Task.Run(nodes[node].Kill);

    public Task StartAsync(int node, CancellationToken cancellationToken) => Task.Run(nodes[node].Start, cancellationToken);

    public Task FreezeAsync(int node) => Task.Run(nodes[node].Freeze);

    public Task ThawAsync(int node) => Task.Run(nodes[node].Thaw);
}

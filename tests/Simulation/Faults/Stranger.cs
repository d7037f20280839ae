using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Faults;

/// <summary>
/// A node of another cluster, with the same names and settings, takes the place of a stopped node. All learn each other's addresses, as
/// they do from a shared membership table.
/// </summary>
internal sealed class Stranger : IFault
{
    /// <summary>The only bucket of the other cluster.</summary>
    public const string Bucket = "staging";

    private const int Keys = 8;

    public string Name => "stranger";

    public string Description => "a node is killed, and its namesake of another cluster runs in its place for up to 15 s";

    public async Task RunAsync(FaultContext context)
    {
        var staging = await FoundAsync(context.World);
        await context.AwaitEachNodeAsync(static node => node.Service<RangeCompleteness>().IsRemembered);
        // An empty disk belongs to the first cluster that it meets, so no disk may be lost beside the stranger.
        var mayLoseDisk = context.Plan.Faults.Overlaps(FaultCatalog.Destructive);
        while (await context.NextAsync())
        {
            var node = mayLoseDisk ? context.Victim : context.World.Node(context.Random.Pick(staging.Nodes).Name);
            if (!node.IsUp) continue;
            context.Injected(node.Name, node.Name);
            await node.GiveWayToAsync(staging.Node(node.Name));
            await context.HoldAsync(context.Random.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15)));
            await node.EnsureRunningAsync();
        }
    }

    /// <summary>Founds the other cluster, writes some keys, and stops it.</summary>
    public static async Task<SimulatedWorld> FoundAsync(SimulatedWorld world)
    {
        var plan = world.Plan with { Seed = ~world.Plan.Seed, Spares = [] };
        var staging = new SimulatedWorld(plan, sink: null, world) { NodeOptions = world.NodeOptions };
        world.History.OfStranger = staging.History;
        await Task.WhenAll(staging.Nodes.Select(static node => node.StartAsync()));
        var sender = new RegisterSender(staging);
        for (var key = 0; key < Keys; key++) await sender.InsistAsync(staging.Nodes[0], new ObjectKey(Bucket, $"{key}"), Stage.Put(Bucket));
        await staging.DelayAsync(TimeSpan.FromSeconds(2));
        foreach (var node in staging.Nodes) node.Kill();
        return staging;
    }
}

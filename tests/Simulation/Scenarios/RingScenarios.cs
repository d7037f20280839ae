using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Runs;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Nodes that disagree on the ring.</summary>
internal static class RingScenarios
{
    /// <summary>
    /// By its old ring, a node and one peer are a strict quorum. Neither is a home replica. A node learns the ring from the first peer
    /// that it reaches, so it starts alone, and gets the write at the moment of that contact.
    /// </summary>
    public static async Task OldRingAsync(Stage stage)
    {
        var (world, key) = (stage.World, new ObjectKey("plain", "k"));
        var nodes = world.Plan.HomesOf(key, 5).Select(world.Node).ToArray();
        var (home, stale, peer) = (nodes[0], nodes[3], nodes[4]);
        var older = new HashRing([.. nodes[2..].Select(static node => new RingMember(node.Name))], world.Plan.NodeOptions.Ring);
        stage.Isolate(stale);
        stale.Kill();
        stale.OlderRing = new RingSnapshot(0, older);
        await stale.StartAsync();
        stage.Expect(stale.Service<CurrentRing>().Snapshot.Version == 0, "the node does not use the old ring");

        stage.Isolate(stale, peer);
        var put = await world.AskAsync(
            stale, (ICoordinatorGrain node) => node.PutAsync(new(key, [1], null, null, null, null, null, Sloppy: false), default));
        var read = await world.AskAsync(home, (ICoordinatorGrain node) => node.GetAsync(new(key, null, null, Sloppy: false), default));
        if (put is null || read is not { Error: null }) throw new SimulationStalledException("The write or the read has no answer.");
        stage.Expect(put.Error is not null || read.Siblings.Length == 1, "a strict read misses a strict write");
        stage.Isolate();
    }
}

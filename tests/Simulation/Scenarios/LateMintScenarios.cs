using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Writes that are minted twice, which few random runs have.</summary>
internal static class LateMintScenarios
{
    private const string Bucket = "plain";
    private const int Keys = 64;

    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    /// <summary>A mints in time, but its answers come after the coordinators have asked the next replica.</summary>
    public static DirectedScenario Scenario { get; } = new("late-mints", RunAsync, PlantedBug.TwinsWithdrawEachOther)
    {
        // A coordinator that is a home replica mints itself.
        Nodes = 5,
        Adjust = static plan => plan with { Buckets = plan.Buckets.Add(Bucket, Plain) },
    };

    /// <summary>A's store refuses versions that A has minted, and A then mints others of the same keys.</summary>
    public static DirectedScenario Refused { get; } = new("refused-mints", RefuseAsync, PlantedBug.RefusedTwinSpreads)
    {
        Nodes = 5,
        Adjust = Scenario.Adjust,
    };

    private static async Task RefuseAsync(Stage stage)
    {
        var (world, client) = (stage.World, new SimulatedClient(stage.World, SimulatedClient.NameOf(1)) { SendsKeys = true });
        var keys = Enumerable.Range(0, Keys).Select(static i => new ObjectKey(Bucket, $"k{i}")).ToList();
        await Task.WhenAll(keys.Select(key => client.GetAsync(key)));
        stage.A.Disk.IsFull = true;
        await Task.WhenAll(keys.Select(key => client.PutAsync(key)));
        stage.A.Disk.IsFull = false;
        await Task.WhenAll(keys.Select(key => client.PutAsync(key)));

        await new FinalReads(world, [client]).RunAsync();
        stage.Expect(world.History.Stored.Any(static stored => stored.HasFailed), "no version was refused");
    }

    private static async Task RunAsync(Stage stage)
    {
        var (world, client) = (stage.World, new SimulatedClient(stage.World, SimulatedClient.NameOf(1)));
        // A node's first request for a bucket asks others about it.
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => client.GetAsync(new ObjectKey(Bucket, $"k{i}"))));
        var opens = world.Now + (1.5 * world.Plan.NodeOptions.Coordination.ReplicaTimeout);
        foreach (var other in world.Nodes.Where(node => node != stage.A)) world.Network.Link(stage.A.Name, other.Name).CloggedUntil = opens;
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => client.PutAsync(new ObjectKey(Bucket, $"k{i}"))));

        await new FinalReads(world, [client]).RunAsync();
        stage.Expect(world.History.Withdrawals.Count > 0, "no version was withdrawn");
    }
}

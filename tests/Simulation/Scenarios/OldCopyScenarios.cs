using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Old copies of a node's directory, with plain keys. Few random runs reap a key between a snapshot and its return.</summary>
internal static class OldCopyScenarios
{
    private const string Bucket = "plain";

    private static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    /// <summary>C starts on a copy with two values, of which one has been deleted and reaped since.</summary>
    public static DirectedScenario Scenario { get; } = new("copy-after-reaping", RunAsync, PlantedBug.OldStoreKeepsReaped)
    {
        Adjust = static plan => plan with { Buckets = plan.Buckets.Add(Bucket, Plain) },
    };

    private static async Task RunAsync(Stage stage)
    {
        var (world, client) = (stage.World, new SimulatedClient(stage.World, SimulatedClient.NameOf(1)));
        var deleted = new ObjectKey(Bucket, "deleted");
        await client.PutAsync(new ObjectKey(Bucket, "kept"));
        // A value that expires may come back for a while.
        while (await client.PutAsync(deleted) is not { Outcome: OperationOutcome.Ok, Lifetime: null }) await stage.PassAsync(0.1);
        await stage.PassAsync(1);
        var copy = stage.C.Disk.Copy();

        while (await client.DeleteAsync(deleted) is not { Outcome: OperationOutcome.Ok }) await stage.PassAsync(0.1);
        await stage.UntilAsync(() => world.History.Stored.Where(stored => stored.Key == deleted).GroupBy(static stored => stored.Node)
            .All(static writes => writes.Last() is { Set.IsNothing: true, Completed: not null }));
        stage.C.Kill();
        stage.C.Disk.Restore(copy);
        world.History.Add(new InjectedFault(world.Now, new Snapshot().Name, stage.C.Name, "starts on an old copy"));
        await stage.C.EnsureRunningAsync();

        await new FinalReads(world, [client]).RunAsync();
    }
}

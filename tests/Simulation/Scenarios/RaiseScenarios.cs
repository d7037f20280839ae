using OrleansKv.Changes;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Replication;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>A bucket whose N rises.</summary>
internal static class RaiseScenarios
{
    private const string Bucket = "raised";
    private const int Keys = 8;

    private static readonly BucketProperties Single =
        new(1, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Strong) { Changes = true };

    /// <summary>A reader who has caught up since a raise from 1 to 3 keeps its cursor when one disk is lost.</summary>
    public static DirectedScenario Scenario { get; } =
        new("raised-feed", RunAsync, PlantedBug.RaiseAlwaysCountsAsLoss) { Adjust = static plan => plan with { FirstN = Single.N } };

    private static async Task RunAsync(Stage stage)
    {
        var (world, mirror) = (stage.World, new Mirror(Bucket, new()));
        world.History.Mirrors.Add(mirror);
        await PutBucketAsync(stage, Single);
        await WriteAsync(stage, "before");
        await CatchUpAsync(stage, mirror);

        await PutBucketAsync(stage, Single with { N = 3 });
        await stage.UntilAsync(() => !world.IsRaising);
        await stage.PassAsync(1);
        await CatchUpAsync(stage, mirror);

        await WriteAsync(stage, "after");
        stage.Wipe(stage.C);
        await stage.C.EnsureRunningAsync();
        await stage.PassAsync(10);
        await CatchUpAsync(stage, mirror);
        stage.Expect(mirror.Keys.Count == 2 * Keys, "the mirror lacks keys");
    }

    private static async Task PutBucketAsync(Stage stage, BucketProperties properties)
    {
        var put = await stage.World.AskAsync(stage.A, (ICoordinatorGrain node) => node.PutBucketAsync(Bucket, properties, default));
        stage.Expect(put is { Error: null }, $"n={properties.N} was refused");
    }

    private static async Task WriteAsync(Stage stage, string prefix)
    {
        for (var i = 0; i < Keys; i++)
        {
            var put = new PutRequest(new ObjectKey(Bucket, $"{prefix}{i}"), [1], null, null, null, null, null);
            var result = await stage.World.AskAsync(stage.A, (ICoordinatorGrain node) => node.PutAsync(put, default));
            stage.Expect(result is { Error: null }, "a write failed");
        }
    }

    private static async Task CatchUpAsync(Stage stage, Mirror mirror)
    {
        for (ChangePage? page = null; page is not { Error: null, More: false, Changes: [] }; await stage.PassAsync(0.1))
        {
            page = await stage.A.Process!.Run(() => MirrorWorkload.GrainOf(stage.A).ReadAsync(Bucket, mirror.Request, default).AsTask());
            mirror.Apply(page, stage.World.Now);
        }
    }
}

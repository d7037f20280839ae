using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Simulation.Linearizable;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Plain writes against the creation of a linearizable bucket.</summary>
internal static class CreationScenarios
{
    /// <summary>Two nodes are cut off and take a plain write. The other three have all majorities that the creation needs.</summary>
    public static async Task UnawareNodesAsync(Stage stage)
    {
        var bucket = Enumerable.Range(0, 1_000).Select(static i => $"late{i}").First(name => Deciders(name).Count == 3);
        var (key, outside) = (new ObjectKey(bucket, "key"), stage.World.Nodes.ExceptBy(Deciders(bucket), node => node.Name).ToArray());
        await stage.Sender.InsistAsync(outside[0], key, Read);
        stage.Isolate(outside);
        await stage.PassAsync(15);
        await stage.Sender.CreateAsync(stage.World.Node(Deciders(bucket)[0]), bucket, 3);
        await stage.Sender.InsistAsync(outside[0], key, Put("plain"));
        stage.Isolate();
        await stage.PassAsync(15);
        stage.Expect((await stage.Sender.InsistAsync(stage.A, key, Read)).Value is not null, "an acknowledged plain write was lost");

        List<string> Deciders(string name) =>
        [
            .. stage.World.Plan.HomesOf((RegisterRecords.Decisions, name), 3)
                .Union(stage.World.Plan.HomesOf((BucketLookup.ReservedBucket, name), 3)),
        ];
    }

    public static async Task RaceAsync(Stage stage)
    {
        var workload = new RegisterWorkload(stage.World);
        for (var i = 0; i < 20; i++) await workload.RaceAsync($"late{i}");
        await workload.ReadAllAsync();
    }
}

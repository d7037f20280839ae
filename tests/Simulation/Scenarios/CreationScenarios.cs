using OrleansKv.Simulation.Linearizable;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Plain writes against the creation of a linearizable bucket.</summary>
internal static class CreationScenarios
{
    /// <summary>Two nodes are cut off and take a plain write. The other three are a majority.</summary>
    public static async Task UnawareNodesAsync(Stage stage)
    {
        var (key, outside) = (new ObjectKey("late", "key"), new[] { stage.B, stage.C });
        await stage.Sender.InsistAsync(outside[0], key, Read);
        stage.Isolate(outside);
        await stage.PassAsync(15);
        await stage.Sender.CreateAsync(stage.A, key.Bucket, 3);
        await stage.Sender.InsistAsync(outside[0], key, Put("plain"));
        stage.Isolate();
        await stage.PassAsync(15);
        stage.Expect((await stage.Sender.InsistAsync(stage.A, key, Read)).Value is not null, "an acknowledged plain write was lost");
    }

    public static async Task RaceAsync(Stage stage)
    {
        var workload = new RegisterWorkload(stage.World);
        for (var i = 0; i < 20; i++) await workload.RaceAsync($"late{i}");
        await workload.ReadAllAsync();
    }
}

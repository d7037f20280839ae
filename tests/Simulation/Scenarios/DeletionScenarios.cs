using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Replicas;
using OrleansKv.Simulation.Replication;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Deletions of many keys.</summary>
internal static class DeletionScenarios
{
    /// <summary>The catalog tells C of a deletion only as long as it holds it, so C stays away beyond the grace period.</summary>
    public static async Task MissedAsync(Stage stage)
    {
        var (world, key) = (stage.World, new ObjectKey("emptied", "k"));
        var put = await world.AskAsync(
            stage.A, (ICoordinatorGrain node) => node.PutAsync(new PutRequest(key, [1], null, null, null, null, null), default));
        stage.Expect(put is { Error: null }, "the write failed");
        await stage.PassAsync(1);

        stage.Isolate(stage.C);
        var deletion = await world.AskAsync(stage.A, (IDeletionGrain node) => node.StartAsync(key.Bucket, DeletionScope.Keys, null));
        stage.Expect(deletion is { Error: null }, "the deletion failed");
        await stage.PassAsync(30);
        stage.Isolate();
        await stage.PassAsync(30);

        var read = await world.AskAsync(stage.C, (ICoordinatorGrain node) => node.GetAsync(new GetRequest(key, null, null), default));
        stage.Expect(read is { Error: null, Siblings.IsEmpty: true }, "the deleted key is back, or cannot be read");
    }
}

using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Replicas;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Deletions of many keys, and of a value's cells.</summary>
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

    /// <summary>A counter is on A and C. Its delete reaches only A, and the retry asks A and B, of which neither has a count.</summary>
    public static async Task RepeatedRemovalAsync(Stage stage)
    {
        var (world, key) = (stage.World, new ObjectKey(DataClients.Counters, "k"));
        var sender = new DataSender(world, World.Randomness.Stream(world.Plan.Seed, "data sender"));
        var made = await world.AskAsync(
            stage.A, (ICoordinatorGrain node) => node.PutBucketAsync(key.Bucket, DataClients.Buckets[key.Bucket], default));
        stage.Expect(made is { Error: null }, "the bucket was not made");
        await stage.PassAsync(1);
        await stage.PauseRepairAsync();

        stage.Isolate(stage.B);
        var increment = Add(DataAction.Increment);
        await sender.SendOnceAsync(stage.A, increment);
        stage.C.Disk.IsFull = true;
        var delete = Add(DataAction.Delete);
        await sender.SendOnceAsync(stage.A, delete);
        stage.Expect(increment.IsDone && !delete.IsDone, "the increment failed, or the delete succeeded on one disk");

        stage.Isolate(stage.C);
        await stage.PassAsync(10);
        await sender.SendOnceAsync(stage.A, delete);
        stage.Expect(delete.IsDone, "the retry failed");

        DataRecord Add(DataAction action)
        {
            world.History.Data.Add(new DataRecord(world.History.Data.Count, action, key, null, "", world.Now));
            return world.History.Data[^1];
        }
    }
}

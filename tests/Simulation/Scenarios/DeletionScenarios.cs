using OrleansKv.Deletions;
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
        await PrepareAsync(stage, key.Bucket);

        stage.Isolate(stage.B);
        var increment = Add(stage, DataAction.Increment, key);
        await sender.SendOnceAsync(stage.A, increment);
        stage.C.Disk.IsFull = true;
        var delete = Add(stage, DataAction.Delete, key);
        await sender.SendOnceAsync(stage.A, delete);
        stage.Expect(increment.IsDone && !delete.IsDone, "the increment failed, or the delete succeeded on one disk");

        stage.Isolate(stage.C);
        await stage.PassAsync(10);
        await sender.SendOnceAsync(stage.A, delete);
        stage.Expect(delete.IsDone, "the retry failed");
    }

    /// <summary>Only C takes an increment, in the first cell. Its retry counts in a share on A and B, where the delete finds it.</summary>
    public static async Task RemovedShareAsync(Stage stage)
    {
        var (world, key) = (stage.World, new ObjectKey(DataClients.Counters, "k"));
        var sender = new DataSender(world, World.Randomness.Stream(world.Plan.Seed, "data sender"));
        await PrepareAsync(stage, key.Bucket);

        stage.A.Disk.IsFull = stage.B.Disk.IsFull = true;
        var retried = Add(stage, DataAction.Increment, key);
        await sender.SendOnceAsync(stage.C, retried);
        stage.Expect(!retried.IsDone, "the increment succeeded on one disk");
        stage.Isolate(stage.C);
        stage.A.Disk.IsFull = stage.B.Disk.IsFull = false;
        await stage.PassAsync(10);

        for (var i = 0; i < CounterCell.MaxEntries; i++) await sender.SendOnceAsync(stage.A, Add(stage, DataAction.Increment, key));
        await sender.SendOnceAsync(stage.A, retried);
        var delete = Add(stage, DataAction.Delete, key);
        await sender.SendOnceAsync(stage.A, delete);
        stage.Expect(retried.IsDone && delete.IsDone, "the retry or the delete failed");

        stage.Isolate();
        await stage.PassAsync(10);
        var read = await world.AskAsync(stage.C, (ICoordinatorGrain node) => node.GetAsync(new GetRequest(key, 3, null), default));
        stage.Expect(read is { Error: null, Siblings.IsEmpty: true }, "the deleted counter is back, or cannot be read");
    }

    private static async Task PrepareAsync(Stage stage, string bucket)
    {
        var made = await stage.World.AskAsync(
            stage.A, (ICoordinatorGrain node) => node.PutBucketAsync(bucket, DataClients.Buckets[bucket], default));
        stage.Expect(made is { Error: null }, "the bucket was not made");
        await stage.PassAsync(1);
        await stage.PauseRepairAsync();
    }

    private static DataRecord Add(Stage stage, DataAction action, ObjectKey key)
    {
        var records = stage.World.History.Data;
        records.Add(new DataRecord(records.Count, action, key, null, "", stage.World.Now));
        return records[^1];
    }
}

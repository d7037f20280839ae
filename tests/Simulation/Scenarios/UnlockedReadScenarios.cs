using OrleansKv.Coordination.Consensus;
using OrleansKv.Deletions;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Transactions;
using static OrleansKv.Simulation.Scenarios.TransactionStage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>C coordinates a transaction that appends to one key, and reads others without locks. It is no replica of these keys.</summary>
internal static class UnlockedReadScenarios
{
    private const string Written = "written", Read = "read";
    private const int N = 3;

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("freed-snapshot", With(FreedAsync), PlantedBug.SnapshotOutlastsLocks) { Nodes = 5 },
        new("emptied-snapshot", With(EmptiedAsync, isChecked: false), PlantedBug.SnapshotPassesDeletion) { Nodes = 5 },
    ];

    /// <summary>A recovery commits the transaction, and an older one follows it. The snapshot must not show that one.</summary>
    private static async Task FreedAsync(Stage stage, TransactionStage lists)
    {
        var (written, reads) = await WarmUpAsync(stage, lists);
        var older = await lists.HoldAsync(stage.B, lists.Appends(reads[^1] with { Key = "first" }), lists.Appends(written, reads[0]));
        await DelaySnapshotAsync(stage, lists, written, reads, async () =>
        {
            var id = StoredIntents.IntentOf(stage.World.History.Stored.Last(stored => stored.Key == written).Set)!.Owner;
            // As a node would if a wrong clock made the entry look idle.
            await stage.B.Process!.Run(async () =>
            {
                var (registers, deadline) = (stage.B.Service<Registers>(), stage.B.Clock.UtcNow.AddSeconds(5));
                await registers.FindIntentsAsync(id, new(0, 0, 0, [written]) { Replicas = new() { [Written] = N } }, deadline);
                await registers.DecideAsync(id, TableAction.CommitIfStaging, deadline);
                await registers.RunAsync(written, N, new(RegisterAction.Settle) { Verdict = new(id, IsCommitted: true) }, deadline);
            });
            await older.CommitAsync();
        });
        await lists.Sender.ReadAsync(stage.B, written, reads[0]);
    }

    /// <summary>A transaction that has seen a write from after a deletion must not lose its own write to that deletion.</summary>
    private static async Task EmptiedAsync(Stage stage, TransactionStage lists)
    {
        var (written, reads) = await WarmUpAsync(stage, lists);
        var writer = await DelaySnapshotAsync(stage, lists, written, reads, async () =>
        {
            var grain = DeletionWorkload.GrainOf(stage.B);
            var result = await stage.B.Process!.Run(() => grain.StartAsync(Written, DeletionScope.Keys, null).AsTask());
            stage.Expect(result.Error is null, $"the deletion failed: {result.Error}");
            await lists.AppendAsync(stage.B, reads[0]);
        });
        var left = (await lists.Sender.ReadAsync(stage.B, written))[0].Seen;
        var sawLater = writer.IsAcknowledged && writer.Result.Steps[1].Seen is [_, _];
        stage.Expect(!sawLater || left is [_, ..], $"{writer} is both before and after a deletion");
    }

    /// <summary>A is the proposer of the written key.</summary>
    private static async Task<(ObjectKey Written, ObjectKey[] Reads)> WarmUpAsync(Stage stage, TransactionStage lists)
    {
        var written = (await CreateAsync(stage, Written)).First(key => stage.World.Plan.HomesOf(key, 1).Single() == stage.A.Name);
        ObjectKey[] reads = [.. (await CreateAsync(stage, Read)).Take(4)];
        await lists.AppendAsync(stage.C, [written, .. reads]);
        await stage.PassAsync(0.5);
        return (written, reads);
    }

    /// <summary>The answer to the prepare is slow, but comes before a heartbeat.</summary>
    private static async Task<ListTransaction> DelaySnapshotAsync(
        Stage stage, TransactionStage lists, ObjectKey written, ObjectKey[] reads, Func<Task> meanwhile)
    {
        lists.Delay(stage.A, stage.C, 0.3);
        var answer = lists.TryAsync(stage.C, [lists.Sender.Append(written), .. reads.Select(static key => new ListStep(key))]);
        await stage.PassAsync(0.02);
        lists.Delay(stage.A, stage.C, 0);
        await meanwhile();
        return await answer;
    }

    /// <summary>Creates a bucket, and returns keys of which C is no replica.</summary>
    private static async Task<IEnumerable<ObjectKey>> CreateAsync(Stage stage, string bucket)
    {
        stage.Expect(await stage.Sender.CreateAsync(stage.A, bucket, N), "the bucket was not created");
        return Enumerable.Range(0, 1_000).Select(i => new ObjectKey(bucket, $"k{i}"))
            .Where(key => !stage.World.Plan.HomesOf(key, N).Contains(stage.C.Name));
    }
}

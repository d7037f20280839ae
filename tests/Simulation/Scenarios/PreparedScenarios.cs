using OrleansKv.Deletions;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Simulation.Transactions;
using static OrleansKv.Simulation.Scenarios.TransactionStage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>What may happen to a key between its prepare and its commit.</summary>
internal static class PreparedScenarios
{
    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("prepared-expiry", With(ExpiryAsync, isChecked: false), PlantedBug.ExpiryTakesIntent),
        Deletion("prepared-empty", DeletionScope.Keys),
        Deletion("prepared-drop", DeletionScope.Bucket),
        new("prepared-reaping", With(ReapingAsync), PlantedBug.IntentReaped),
        new("prepared-full-disk", With(FullDiskAsync), PlantedBug.FullDiskRefusesCommit),
        new("prepared-move", With(MoveAsync), PlantedBug.IntentStaysBehind) { Spares = 3 },
    ];

    private static DirectedScenario Deletion(string name, DeletionScope scope) => new(
        name, With((stage, lists) => DeletionAsync(stage, lists, scope), isChecked: false),
        PlantedBug.WriteTimePerKey, PlantedBug.DeletionTakesIntent);

    private static async Task ExpiryAsync(Stage stage, TransactionStage lists)
    {
        await lists.AppendAsync(stage.C, lists.X);
        await stage.Sender.AskAsync(
            stage.A, () => stage.A.Coordinator.TouchAsync(new(lists.X, TimeSpan.FromSeconds(1), null, null), default).AsTask());
        await LoseReadKeyAsync(stage, lists, () => stage.PassAsync(1.5));
    }

    private static async Task DeletionAsync(Stage stage, TransactionStage lists, DeletionScope scope)
    {
        await lists.AppendAsync(stage.C, lists.X, lists.Y);
        var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X), lists.Appends(lists.Y));
        await DeleteAsync();
        await lists.CommitAsync("a deletion between two prepares stopped a transaction", held);
        await ExpectAllOrNoneAsync();

        held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        await DeleteAsync();
        await lists.CommitAsync("a deletion after the prepares stopped a transaction", held);
        await ExpectAllOrNoneAsync();

        // A write to another bucket outlasts the deletion.
        await lists.AppendAsync(stage.C, lists.X);
        await LoseReadKeyAsync(stage, lists, DeleteAsync);

        async Task DeleteAsync()
        {
            var grain = DeletionWorkload.GrainOf(stage.A);
            var result = await stage.A.Process!.Run(() => grain.StartAsync(Stage.Key.Bucket, scope, null).AsTask());
            stage.Expect(result.Error is null, $"the deletion failed: {result.Error}");
        }

        async Task ExpectAllOrNoneAsync()
        {
            var lengths = await lists.ReadAsync(stage.A);
            stage.Expect(lengths is (0, 0) or (1, 1), $"a deletion left old elements, or half a transaction: the lengths are {lengths}");
        }
    }

    /// <summary>A transaction that saw X comes before the end of X. So whoever sees that end must see the transaction's write.</summary>
    private static async Task LoseReadKeyAsync(Stage stage, TransactionStage lists, Func<Task> lose)
    {
        var other = lists.Y with { Bucket = "other" };
        stage.Expect(await stage.Sender.CreateAsync(stage.A, other.Bucket, 3), "the bucket was not created");
        var held = await lists.HoldAsync(stage.C, [new(lists.X)], lists.Appends(other));
        await lose();
        var reading = lists.Sender.ReadAsync(stage.A, lists.X, other);
        await stage.PassAsync(0.2);
        var (writer, read) = (await held.CommitAsync(), await reading);
        stage.Expect(writer.IsAcknowledged && read[0].Seen is [], $"after {writer}, a value was not gone: {read[0]}");
        stage.Expect(writer.Result.Steps[0].Seen is [] || read[1].Seen is [_], $"{writer} is both before and after: {read[0]}, {read[1]}");
    }

    /// <summary>The record of a new key is a tombstone until the commit.</summary>
    private static async Task ReapingAsync(Stage stage, TransactionStage lists)
    {
        await lists.AppendAsync(stage.C, lists.X);
        var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        await stage.PassAsync(12);
        await lists.CommitAsync("a transaction did not outlast the grace of tombstones", held);
        await lists.ReadAsync(stage.A);
    }

    /// <summary>First the disks have only their reserve left, and then no byte at all.</summary>
    private static async Task FullDiskAsync(Stage stage, TransactionStage lists)
    {
        var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        await FillAsync(freeShare: 0.01, isFull: false);
        stage.Expect(!(await lists.TryAsync(stage.C, lists.Appends(lists.Z, lists.Z))).IsAcknowledged, "full disks took a new value");
        await lists.CommitAsync("full disks kept a prepared transaction from its commit", held);
        await stage.PassAsync(0.5);
        var isFree = !stage.World.History.Stored.Last(stored => stored.Key == lists.X).Set.HasIntent();
        stage.Expect(isFree, "full disks kept a committed transaction from freeing its keys");
        await FillAsync(freeShare: 1, isFull: false);

        held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        lists.Delay(stage.C, stage.B, 0.2);
        await Task.WhenAny(held.CommitAsync(), stage.PassAsync(0.1));
        await FillAsync(freeShare: 0, isFull: true);
        await FillAsync(freeShare: 1, isFull: false);
        stage.Expect(await lists.ReadAsync(stage.A) == (2, 2), "a commit was lost on full disks");

        Task FillAsync(double freeShare, bool isFull)
        {
            foreach (var node in stage.World.Nodes) (node.Disk.FreeShare, node.Disk.IsFull) = (freeShare, isFull);
            return stage.PassAsync(3);
        }
    }

    /// <summary>The intents and the table's entry all move to other nodes.</summary>
    private static async Task MoveAsync(Stage stage, TransactionStage lists)
    {
        var spare = stage.World.Nodes[^1];
        var held = await lists.HoldAsync(spare, lists.Appends(lists.X, lists.Y));
        await CopyScenarios.ReplaceAllAsync(stage);
        await lists.CommitAsync("a transaction did not outlast a ring change", held);
        await Leftovers.RecordAsync(stage.World);
        await lists.ReadAsync(spare);
    }
}

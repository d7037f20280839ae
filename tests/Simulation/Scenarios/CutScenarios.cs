using System.Text;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Simulation.Backups;
using OrleansKv.Simulation.Transactions;
using static OrleansKv.Simulation.Scenarios.TransactionStage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>The cuts of a repository's points, which node A makes.</summary>
internal static class CutScenarios
{
    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("slow-cut", With(SlowAsync), PlantedBug.CutNotHeld, PlantedBug.CutKeepsNothing),
        new("undecided-cut", With(UndecidedAsync), PlantedBug.UnsureKeyNotReadAgain, PlantedBug.CommitNotInBackup),
        new("half-accepted-cut", HalfAcceptedAsync, PlantedBug.UnchosenInBackup),
    ];

    /// <summary>C makes its cut late. Meanwhile a client appends to X, and afterwards to Z, whose proposer is C.</summary>
    private static async Task SlowAsync(Stage stage, TransactionStage lists)
    {
        var backup = BackupOf(stage);
        await lists.AppendAsync(stage.A, lists.X);
        await lists.AppendAsync(stage.C, lists.Z);
        await stage.PassAsync(0.5);
        await backup.TakeAsync();
        await lists.AppendAsync(stage.C, lists.Z);
        await stage.PassAsync(0.5);
        lists.Delay(stage.A, stage.C, 0.08);

        var taking = backup.TakeAsync();
        while (!stage.B.Service<NodeHistory>().HasCut) await stage.PassAsync(0.001);
        await lists.AppendAsync(stage.A, lists.X);
        await lists.AppendAsync(stage.C, lists.Z);
        var lengths = LengthsOf(await taking, lists.X, lists.Z);
        stage.Expect(lengths is [1, 2] or [2, 2] or [2, 3], $"a point has lists of the lengths {string.Join(" and ", lengths)}");
    }

    /// <summary>A transaction is prepared at one cut. At the next it has committed, and only X knows that.</summary>
    private static async Task UndecidedAsync(Stage stage, TransactionStage lists)
    {
        var (backup, held) = (BackupOf(stage), await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y)));
        stage.Expect(LengthsOf(await backup.TakeAsync(), lists.X, lists.Y) is [0, 0], "a point has a write that was only prepared");
        lists.Delay(stage.C, stage.B, 0.8);
        var committing = held.CommitAsync();
        await stage.PassAsync(0.05);
        var lengths = LengthsOf(await backup.TakeAsync(), lists.X, lists.Y);
        var isSettled = !stage.World.History.Stored.Last(stored => stored.Key == lists.Y).Set.HasIntent();
        stage.Expect(!isSettled, "the transaction was settled before the cut");
        stage.Expect(lengths is [1, 1], $"a point has lists of the lengths {string.Join(" and ", lengths)} after a commit");
        await committing;
    }

    /// <summary>Only A has accepted a write. If the backup has it, the cluster must keep it when A is gone.</summary>
    private static async Task HalfAcceptedAsync(Stage stage)
    {
        await stage.PauseRepairAsync();
        await stage.DoAsync(stage.A, Stage.Put("first"));
        stage.Isolate(stage.A);
        await stage.TryAsync(stage.A, Stage.Put("half"));
        stage.Isolate();
        await stage.PassAsync(5);
        var record = RegisterRecords.ProposalOf((await BackupOf(stage).TakeAsync())?.Sets[Stage.Key]);
        var saved = Encoding.UTF8.GetString(record!.Content.Value.AsSpan());
        stage.Isolate(stage.A);
        var kept = (await stage.DoAsync(stage.B, Stage.Read)).Value;
        stage.Expect(saved == kept, $"a backup has '{saved}', and the cluster went on with '{kept}'");
    }

    public static SimulatedBackup BackupOf(Stage stage) =>
        new(stage.World, new Random(1), isRepository: true, TimeSpan.FromSeconds(20)) { Door = stage.A };

    public static int[] LengthsOf(RestoredState? state, params ObjectKey[] keys) => state is null ? []
        : Array.ConvertAll(keys, key => ListRequests.ListOf(RegisterRecords.ProposalOf(state.Sets.GetValueOrDefault(key))?.Content).Length);
}

using OrleansKv.Coordination.Consensus;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Transactions;
using static OrleansKv.Simulation.Scenarios.TransactionStage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Transactions that others must end, because their coordinator cannot.</summary>
internal static class RecoveryScenarios
{
    private static readonly TimeSpan FreeWithin = TimeSpan.FromSeconds(3);

    /// <summary>How to tell each phase from what the other nodes have stored since the transaction began.</summary>
    private static readonly (string Name, Func<IEnumerable<StoredSet>, bool> IsReached)[] Phases =
    [
        ("its entry", static stored => HasEntry(stored, TransactionState.Staging)),
        ("one prepare", static stored => CountKeys(stored, withIntent: true) > 0),
        ("all prepares", static stored => CountKeys(stored, withIntent: true) == 3),
        ("its commit", static stored => HasEntry(stored, TransactionState.Committed)),
        ("one settle", static stored => HasEntry(stored, TransactionState.Committed) && CountKeys(stored, withIntent: false) > 0),
    ];

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("lost-settle", With(LostSettleAsync), PlantedBug.DecisionForgottenEarly),
        new("late-prepare", With(LatePrepareAsync), PlantedBug.AbsentMeansCommitted),
        new("late-commit", With(LateCommitAsync), PlantedBug.AbortNotFinal),
        new("abandoned-keys", With(AbandonedKeysAsync), PlantedBug.NoTransactionSweep),
        new("killed-coordinator", With(static (stage, lists) => StrikeEachPhaseAsync(stage, lists, isKilled: true))),
        new("frozen-coordinator", With(static (stage, lists) => StrikeEachPhaseAsync(stage, lists, isKilled: false))),
    ];

    /// <summary>X hears of the commit, and Y must learn it from the table.</summary>
    private static async Task LostSettleAsync(Stage stage, TransactionStage lists)
    {
        var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        stage.Cut(stage.C, stage.B);
        await Task.WhenAny(held.CommitAsync(), stage.PassAsync(0.1));
        stage.C.Kill();
        stage.Expect((await lists.ReadAsync(stage.A)).X == 1, "the transaction did not commit");
    }

    /// <summary>Delivered by hand, as a proposer with a slow clock would take it. A read meets one intent, and nobody the other.</summary>
    private static async Task LatePrepareAsync(Stage stage, TransactionStage lists)
    {
        var steps = lists.Appends(lists.X, lists.Z);
        await (await lists.HoldAsync(stage.C, steps)).RollBackAsync();
        await Leftovers.RecordAsync(stage.World);
        var intent = StoredIntents.IntentOf(stage.World.History.Stored.Last(static stored => stored.Set.HasIntent()).Set)!;
        foreach (var (key, operations) in ListRequests.PlanOf(steps).Keys)
        {
            var part = new KeyPart(operations, TransactionRequest.MaxBytes) { Owner = intent.Owner, Written = intent.Staged!.Written };
            var late = await stage.C.Process!.Run(() => stage.C.Service<Registers>()
                .RunAsync(key, 3, new(RegisterAction.Prepare) { Part = part }, stage.C.Clock.UtcNow.AddSeconds(5)));
            stage.Expect(late.Answer?.Kind == AnswerKind.Done, "the late prepare left no intent");
        }

        await lists.ReadAsync(stage.A);
        await Leftovers.RecordAsync(stage.World);
        await lists.Sender.ReadAsync(stage.A, lists.Z);
    }

    private static async Task LateCommitAsync(Stage stage, TransactionStage lists)
    {
        var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        stage.C.Process!.Pause();
        await lists.AppendAsync(stage.A, lists.X);
        stage.C.Process.Resume();
        await held.CommitAsync();
        await lists.ReadAsync(stage.A);
    }

    private static async Task AbandonedKeysAsync(Stage stage, TransactionStage lists)
    {
        await StartUntilAsync(stage, lists, static stored => CountKeys(stored, withIntent: true) > 0);
        stage.C.Kill();
        // The write of the intent has only begun.
        await stage.PassAsync(0.1);
        await Leftovers.RecordAsync(stage.World, TimeSpan.FromSeconds(15));
        await lists.ReadAsync(stage.A);
    }

    /// <summary>The worst case: the coordinator is also the proposer of its table and of one key, and calls to it time out.</summary>
    private static async Task StrikeEachPhaseAsync(Stage stage, TransactionStage lists, bool isKilled)
    {
        ObjectKey[] keys = [lists.X, lists.Y, lists.Z];
        foreach (var (phase, isReached) in Phases)
        {
            foreach (var keysInRequest in (int[])[1, keys.Length])
            {
                await lists.AppendAsync(stage.C, keys);
                await stage.PassAsync(0.1);
                await StartUntilAsync(stage, lists, isReached);
                var struck = stage.World.Now;
                if (isKilled) stage.C.Kill(isHostGone: true);
                else stage.C.Process!.Pause();
                await Task.WhenAll(keys.Chunk(keysInRequest).Select(some => lists.AppendAsync(stage.A, some)));
                var taken = stage.World.Now - struck;
                stage.World.Trace.Add(stage.World.Now, "free", phase, $"{keysInRequest} at once", (long)taken.TotalMilliseconds);
                stage.Expect(taken < FreeWithin, $"a coordinator failed after {phase}, and writes of {keysInRequest} keys took {taken}");
                if (isKilled) await stage.C.EnsureRunningAsync();
                else stage.C.Process!.Resume();
                await stage.PassAsync(3);
            }
        }

        await Leftovers.RecordAsync(stage.World);
        await lists.Sender.ReadAsync(stage.A, keys);
    }

    private static async Task StartUntilAsync(Stage stage, TransactionStage lists, Func<IEnumerable<StoredSet>, bool> isReached)
    {
        var (stored, before, coordinator) = (stage.World.History.Stored, stage.World.History.Stored.Count, stage.C.Name);
        _ = lists.TryAsync(stage.C, lists.Appends(lists.X, lists.Y, lists.Z));
        var end = stage.World.Now + FreeWithin;
        while (stage.World.Now < end && !isReached(stored.Skip(before).Where(each => each.Node != coordinator)))
            await stage.PassAsync(0.0002);
        stage.Expect(stage.World.Now < end, "the transaction never came to the phase of the fault");
    }

    private static bool HasEntry(IEnumerable<StoredSet> stored, TransactionState state) =>
        stored.Any(each => Leftovers.EntriesOf(each.Key, each.Set) is [.., var newest] && newest.State == state);

    private static int CountKeys(IEnumerable<StoredSet> stored, bool withIntent) =>
        stored.Where(each => each.Key.Bucket == Stage.Key.Bucket && each.Set.HasIntent() == withIntent)
            .DistinctBy(static each => each.Key).Count();
}

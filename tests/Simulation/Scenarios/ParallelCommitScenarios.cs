using OrleansKv.Coordination.Consensus;
using OrleansKv.Listing;
using OrleansKv.Redis;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Transactions;
using static OrleansKv.Simulation.Scenarios.TransactionStage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Transactions whose coordinator fails before the table has their decision.</summary>
internal static class ParallelCommitScenarios
{
    private static readonly string Bucket = Stage.Key.Bucket;

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("one-round", With(OneRoundAsync)),
        new("next-round", With(NextRoundAsync)),
        new("answered-commit", With(AnsweredAsync), PlantedBug.RecoveryAbortsCommit),
        new("missing-intent", With(MissingIntentAsync), PlantedBug.RecoveryCommitsPart),
        new("answered-listing", With(ListAsync), PlantedBug.ReaderSkipsIntents),
        new("answered-scan", With(ScanAsync), PlantedBug.ReaderSkipsIntents),
        new("answered-feed", With(FollowAsync), PlantedBug.ReaderSkipsIntents),
        new("answered-cut", With(CutAsync), PlantedBug.StagingNotInBackup),
        new("crossed-commits", With(CrossedAsync)),
    ];

    /// <summary>A hop takes 20 ms. A prepare takes four: to its proposer, to another acceptor, and back.</summary>
    private static async Task OneRoundAsync(Stage stage, TransactionStage lists)
    {
        await WarmUpAsync(stage, lists);
        DelayEachHop(stage, lists);
        var began = stage.World.Now;
        await lists.AppendAsync(stage.C, lists.X, lists.Y, lists.Z);
        stage.Expect(stage.World.Now - began < TimeSpan.FromSeconds(0.11), $"a transaction took {stage.World.Now - began}");

        await stage.PassAsync(1);
        ObjectKey[] keys = [lists.X, lists.Y, lists.Z, .. Enumerable.Range(0, 40).Select(static i => Stage.Key with { Key = $"m{i}" })];
        // The first read of a range makes its proposer win a term.
        await lists.Sender.ReadAsync(stage.C, keys);
        await stage.PassAsync(1);
        (began, var stored) = (stage.World.Now, stage.World.History.Stored.Count);
        await lists.Sender.ReadAsync(stage.C, keys);
        stage.Expect(stage.World.Now - began < TimeSpan.FromSeconds(0.1), $"a read of many keys took {stage.World.Now - began}");
        stage.Expect(stage.World.History.Stored.Skip(stored).All(static each => each.Key.Bucket != Bucket), "a read has written");
        began = stage.World.Now;
        await lists.ReadAsync(stage.C);
        stage.Expect(stage.World.Now - began < TimeSpan.FromSeconds(0.06), $"a read of two keys took {stage.World.Now - began}");
    }

    /// <summary>What would otherwise wait for the round that records a commit.</summary>
    private static async Task NextRoundAsync(Stage stage, TransactionStage lists)
    {
        ObjectKey[] reads = [.. Enumerable.Range(0, 4).Select(static i => Stage.Key with { Key = $"r{i}" })];
        await lists.AppendAsync(stage.C, reads);
        await WarmUpAsync(stage, lists);
        DelayEachHop(stage, lists);
        await lists.AppendAsync(stage.C, lists.X, lists.Y);
        await WithinAsync(0.06, "a read of the own commit", async () => await lists.ReadAsync(stage.C) == (2, 2));

        ListStep[] steps = [lists.Sender.Append(lists.X), .. reads.Select(static key => new ListStep(key))];
        await WithinAsync(0.15, "a write beside a snapshot", async () => (await lists.TryAsync(stage.C, steps)).IsAcknowledged);

        // The first ones make the proposers of the stored answers win their terms.
        for (var i = 0; i < 40; i++) await WithinAsync(i < 39 ? 1 : 0.19, "a transaction with an idempotency key", WriteOnceAsync);

        async Task<bool> WriteOnceAsync()
        {
            var put = new TransactionOperation(TransactionAction.Put, Stage.Key with { Key = $"{lists.X.Key}-once" }) { Value = [1] };
            var request = new TransactionRequest([put]) { IdempotencyKey = $"{stage.World.Now.Ticks}" };
            return await stage.World.AskAsync(stage.C, (ITransactionGrain grain) => grain.TransactAsync(request, default))
                is { Error: null };
        }

        async Task WithinAsync(double seconds, string what, Func<Task<bool>> run)
        {
            var began = stage.World.Now;
            stage.Expect(await run(), $"{what} failed");
            stage.Expect(stage.World.Now - began < TimeSpan.FromSeconds(seconds), $"{what} took {stage.World.Now - began}");
            await stage.PassAsync(0.5);
        }
    }

    private static async Task AnsweredAsync(Stage stage, TransactionStage lists)
    {
        await WarmUpAsync(stage, lists);
        await AnswerAndDieAsync(stage, lists, lists.X, lists.Y);
        var lengths = await lists.ReadAsync(stage.A);
        stage.Expect(lengths == (2, 2), $"after an acknowledged transaction the lengths are {lengths}");
    }

    /// <summary>Y's prepare never arrives, while A has the entry and X's intent. Delivered afterwards, it must not count.</summary>
    private static async Task MissingIntentAsync(Stage stage, TransactionStage lists)
    {
        await WarmUpAsync(stage, lists);
        stage.World.Network.Link(stage.C.Name, stage.B.Name).Cut();
        _ = lists.TryAsync(stage.C, lists.Appends(lists.X, lists.Y));
        await stage.PassAsync(0.015);
        stage.C.Kill();
        var intent = StoredIntents.IntentOf(stage.World.History.Stored.Last(stored => stored.Key == lists.X).Set)!;
        var lengths = await lists.ReadAsync(stage.A);
        stage.Expect(lengths == (1, 1), $"after half a transaction the lengths are {lengths}");

        var part = new KeyPart([RegisterOperation.Read], TransactionRequest.MaxBytes) { Owner = intent.Owner, Written = 1 };
        var late = await stage.A.Process!.Run(() => stage.A.Service<Registers>()
            .RunAsync(lists.Y, 3, new(RegisterAction.Prepare) { Part = part }, stage.A.Clock.UtcNow.AddSeconds(5)));
        stage.Expect(CasPaxos.TermOf(late.Answer!.Number) > intent.Owner.LastTerm, "a late prepare could still complete the commit");
        await Leftovers.RecordAsync(stage.World);
    }

    private static async Task ListAsync(Stage stage, TransactionStage lists)
    {
        await AnswerNewKeysAndDieAsync(stage, lists);
        var page = await stage.World.AskAsync(stage.A, static (IListingGrain grain) => grain.ListKeysAsync(new(Bucket), default));
        stage.Expect(page is { Error: null, Names.Length: 2 }, $"after a transaction a listing has {page?.Names.Length} keys");
    }

    private static async Task ScanAsync(Stage stage, TransactionStage lists)
    {
        await AnswerNewKeysAndDieAsync(stage, lists);
        var (count, cursor) = (0L, 0L);
        do
        {
            var step = await stage.World.AskAsync(stage.A, (IKeyspaceGrain grain) => grain.CountAsync(Bucket, cursor));
            (count, cursor) = (count + step!.Count, step.Next);
        }
        while (cursor != 0);
        stage.Expect(count == 2, $"a count after an acknowledged transaction is {count}");
    }

    private static async Task FollowAsync(Stage stage, TransactionStage lists)
    {
        var properties = RegisterSender.Properties(3) with { Changes = true };
        await stage.World.AskAsync(stage.A, (ICoordinatorGrain grain) => grain.PutBucketAsync(Bucket, properties, default));
        var (keys, since) = (new HashSet<string>(), (string?)null);
        await CatchUpAsync();
        await AnswerNewKeysAndDieAsync(stage, lists);
        await CatchUpAsync();
        stage.Expect(keys.Count == 2, $"a reader that has caught up knows {keys.Count} keys of an acknowledged transaction");

        async Task CatchUpAsync()
        {
            for (var more = true; more;)
            {
                var page = await stage.A.Process!.Run(
                    () => MirrorWorkload.GrainOf(stage.A).ReadAsync(Bucket, new(since), default).AsTask());
                keys.UnionWith(page.Changes.Where(static change => !change.IsDeleted).Select(static change => change.Key));
                (since, more) = (page.Next ?? since, page.More || page.Error is not null);
            }
        }
    }

    private static async Task CutAsync(Stage stage, TransactionStage lists)
    {
        await WarmUpAsync(stage, lists);
        var backup = CutScenarios.BackupOf(stage);
        await backup.TakeAsync();
        // A cut pauses parallel commits.
        await stage.PassAsync(1.5);
        await AnswerAndDieAsync(stage, lists, lists.X, lists.Y);
        await stage.C.EnsureRunningAsync();
        var lengths = CutScenarios.LengthsOf(await backup.TakeAsync(), lists.X, lists.Y);
        stage.Expect(lengths is [2, 2], $"after an acknowledged transaction a point has the lengths {string.Join(" and ", lengths)}");
    }

    /// <summary>Each gets the key that is near, and neither can abort the other while that is staging.</summary>
    private static async Task CrossedAsync(Stage stage, TransactionStage lists)
    {
        await WarmUpAsync(stage, lists);
        lists.Delay(stage.A, stage.B, 0.005);
        lists.Delay(stage.B, stage.A, 0.005);
        foreach (var limit in (double[])[0.25, 0.1])
        {
            var began = stage.World.Now;
            await Task.WhenAll(lists.AppendAsync(stage.A, lists.X, lists.Y), lists.AppendAsync(stage.B, lists.Y, lists.X));
            stage.Expect(stage.World.Now - began < TimeSpan.FromSeconds(limit), $"two rivals took {stage.World.Now - began}");
            await stage.PassAsync(0.5);
        }

        await lists.ReadAsync(stage.C);
    }

    private static void DelayEachHop(Stage stage, TransactionStage lists)
    {
        foreach (var from in stage.World.Nodes)
            foreach (var to in stage.World.Nodes.Where(node => node != from)) lists.Delay(from, to, 0.02);
    }

    /// <summary>So that all proposers have their terms.</summary>
    private static async Task WarmUpAsync(Stage stage, TransactionStage lists)
    {
        await lists.AppendAsync(stage.C, lists.X, lists.Y, lists.Z);
        await stage.PassAsync(0.5);
    }

    private static async Task AnswerNewKeysAndDieAsync(Stage stage, TransactionStage lists)
    {
        await (await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y))).RollBackAsync();
        await stage.PassAsync(0.5);
        await AnswerAndDieAsync(stage, lists, lists.X, lists.Y);
    }

    /// <summary>C hears of its entry and its intents when it can no longer send anything.</summary>
    private static async Task AnswerAndDieAsync(Stage stage, TransactionStage lists, params ObjectKey[] keys)
    {
        var (before, others) = (stage.World.History.Stored.Count, stage.World.Nodes.Where(node => node != stage.C).ToList());
        others.ForEach(node => lists.Delay(node, stage.C, 0.015));
        var answer = lists.TryAsync(stage.C, lists.Appends(keys));
        await stage.PassAsync(0.01);
        others.ForEach(node => stage.World.Network.Link(stage.C.Name, node.Name).Cut());
        stage.Expect((await answer).IsAcknowledged, "the transaction was not answered after one round");
        stage.C.Kill();
        stage.Isolate();
        var states = stage.World.History.Stored.Skip(before).Where(each => each.Node != stage.C.Name)
            .SelectMany(static each => Leftovers.EntriesOf(each.Key, each.Set)).Select(static entry => entry.State).Distinct();
        stage.Expect(states.SequenceEqual([TransactionState.Staging]), "the table has more than the staging entry");
    }
}

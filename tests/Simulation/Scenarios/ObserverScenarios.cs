using OrleansKv.Backup;
using OrleansKv.Listing;
using OrleansKv.Replication;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Transactions;
using OrleansKv.Simulation.World;
using OrleansKv.Storage.Log;
using static OrleansKv.Simulation.Scenarios.TransactionStage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>What reads stored records, and takes no part in transactions.</summary>
internal static class ObserverScenarios
{
    private static readonly string Bucket = Stage.Key.Bucket;

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        Uncommitted("uncommitted-listing", ListAsync),
        Uncommitted("uncommitted-export", ExportAsync),
        Uncommitted("uncommitted-feed", FollowAsync),
        Uncommitted("uncommitted-link", LinkAsync),
        new("whole-backup", With(WholeBackupAsync), PlantedBug.CommitNotInBackup),
        new("restored-intent", With(RestoredIntentAsync), PlantedBug.RestoreKeepsIntent),
    ];

    /// <summary>An observer counts the elements that it sees. A new key is rolled back, and then one is committed.</summary>
    private static DirectedScenario Uncommitted(string name, Func<Stage, Task<Func<Task<int>>>> observe) =>
        new(name, With(async (stage, lists) =>
        {
            var count = await observe(stage);
            await lists.AppendAsync(stage.C, lists.X);
            var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
            await ExpectAsync(1, "a prepare");
            await held.RollBackAsync();
            await ExpectAsync(1, "an abort");
            await lists.AppendAsync(stage.C, lists.Y, lists.Z);
            await ExpectAsync(3, "a commit");

            async Task ExpectAsync(int expected, string after)
            {
                var seen = await count();
                stage.Expect(seen == expected, $"after {after} the observer saw {seen}, and not {expected}");
            }
        }), PlantedBug.StagedValueStored);

    /// <summary>Each committed list has one element, so names count as well as values.</summary>
    private static Task<Func<Task<int>>> ListAsync(Stage stage) => Task.FromResult(async () =>
        (await stage.World.AskAsync(stage.A, static (IListingGrain grain) => grain.ListKeysAsync(new(Bucket), default)))!.Names.Length);

    private static Task<Func<Task<int>>> ExportAsync(Stage stage) => Task.FromResult(() => CountAsync(stage.World));

    private static async Task<Func<Task<int>>> FollowAsync(Stage stage)
    {
        var properties = RegisterSender.Properties(3) with { Changes = true };
        await stage.World.AskAsync(stage.A, (ICoordinatorGrain grain) => grain.PutBucketAsync(Bucket, properties, default));
        var (elements, since) = (new HashSet<int>(), (string?)null);
        await DrainAsync();
        return DrainAsync;

        async Task<int> DrainAsync()
        {
            await stage.PassAsync(0.5);
            for (var more = true; more;)
            {
                (var error, var changes, since, more) = await stage.A.Process!.Run(() =>
                    MirrorWorkload.GrainOf(stage.A).ReadAsync(Bucket, new(since, WithValues: true), default).AsTask());
                stage.Expect(error is null, $"the feed failed: {error}");
                elements.UnionWith(changes.SelectMany(static change => change.Versions).SelectMany(ListRequests.ListOf));
            }

            return elements.Count;
        }
    }

    private static async Task<Func<Task<int>>> LinkAsync(Stage stage)
    {
        var source = stage.World;
        var target = new SimulatedWorld(source.Plan with { Seed = ~source.Plan.Seed }, sink: null, source);
        var network = new WideArea(source, target);
        // A node gets its transport when it starts.
        source.Links = target.Links = network.TransportFor;
        foreach (var node in source.Nodes) node.Kill();
        await Task.WhenAll(source.Nodes.Concat(target.Nodes).Select(static node => node.StartAsync()));
        await stage.PassAsync(3);
        var link = new LinkRequest(LinkAction.Add, "west") { Target = network.TargetOf(target), Buckets = [Bucket] };
        var reply = await source.AskAsync(stage.A, (IReplicationGrain grain) => grain.ManageAsync(link));
        stage.Expect(reply is { Error: null }, $"the link was refused: {reply?.Error}");
        return async () =>
        {
            await stage.PassAsync(5);
            return await CountAsync(target);
        };
    }

    private static async Task<int> CountAsync(SimulatedWorld world)
    {
        var page = await world.AskAsync(world.Nodes[0], static (IListingGrain grain) => grain.ListValuesAsync(new(Bucket), default));
        return page!.Keys.SelectMany(static key => key.Versions).SelectMany(ListRequests.ListOf).Count();
    }

    /// <summary>The commit takes longer to reach Y than the whole backup takes.</summary>
    private static async Task WholeBackupAsync(Stage stage, TransactionStage lists)
    {
        var held = await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        lists.Delay(stage.C, stage.B, 0.4);
        await lists.CommitAsync("the transaction did not commit", held);
        var lengths = CutScenarios.LengthsOf(await CutScenarios.BackupOf(stage).TakeAsync(), lists.X, lists.Y);
        stage.Expect(lengths is [1, 1], $"after an acknowledged transaction a backup has the lengths {string.Join(" and ", lengths)}");
    }

    /// <summary>A backup drops intents too. So the record is taken from a store, to test the restore alone.</summary>
    private static async Task RestoredIntentAsync(Stage stage, TransactionStage lists)
    {
        await lists.AppendAsync(stage.C, lists.X);
        await lists.HoldAsync(stage.C, lists.Appends(lists.X, lists.Y));
        using var body = new MemoryStream();
        LooseRecords.Write([new KeyVersions(lists.Z, LastOf(lists.X))], body);
        var restore = stage.A.Service<IGrainFactory>().GetGrain<IRestoreGrain>(0);
        var error = await stage.A.Process!.Run(() => restore.RestoreAsync(new([.. body.ToArray()])).AsTask());
        stage.Expect(error is null, $"the restore failed: {error}");
        stage.Expect(LastOf(lists.X).HasIntent() && !LastOf(lists.Z).HasIntent(), "a restore left an intent");
        stage.Expect(ListRequests.ListOf(LastOf(lists.Z).Siblings[0].Content) is [_], "a restore did not bring the committed value");

        VersionSet LastOf(ObjectKey key) => stage.World.History.Stored.Last(stored => stored.Key == key).Set;
    }
}

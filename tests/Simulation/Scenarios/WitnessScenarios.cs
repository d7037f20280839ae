using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Listing;
using OrleansKv.Simulation.Catalog;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.World;
using static OrleansKv.Simulation.Catalog.CatalogClient;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>C misses something, B forgets it, and A, which knows it, is away.</summary>
internal sealed class WitnessScenarios(Stage stage)
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 16).Select(static i => $"k{i}")];

    private readonly CatalogClient _client = new(stage.World);

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        Of("no-witness", static it => it.ForgetAsync(isCopy: false),
            PlantedBug.ForgetfulSaysMissing, PlantedBug.DoubtedKeyAccepted, PlantedBug.StraysProveKind),
        Of("copy-is-no-witness", static it => it.ForgetAsync(isCopy: true), PlantedBug.ForgetfulLists),
        Of("unwarned-coordinator", static it => it.UnwarnedAsync(), PlantedBug.ForgetfulTakesWrites),
        Of("forgetful-minority", static it => it.MinorityAsync()) with { Nodes = 5 },
        Of("all-witnesses", static it => it.AllAnswerAsync()),
        Of("two-witnesses", static it => it.AllAnswerAsync()) with { Nodes = 2 },
        Of("forgotten-keys", static it => it.ForgottenKeysAsync(), PlantedBug.ForgetfulSaysEmpty) with { Nodes = 5 },
    ];

    private static DirectedScenario Of(string name, Func<WitnessScenarios, Task> run, params ImmutableArray<string> finds) => new(
        name,
        async stage =>
        {
            var scenario = new WitnessScenarios(stage);
            await run(scenario);
            stage.Isolate();
            await stage.PassAsync(30);
            await scenario._client.FinishAsync();
        },
        finds);

    private async Task ForgetAsync(bool isCopy)
    {
        var (withdrawn, kept) = (_client.NewKey(), _client.NewKey());
        await DoAsync(_client.AddAsync(stage.A, withdrawn), _client.AddAsync(stage.A, kept));
        await DoAsync(_client.SetAsync(stage.A, "set-up", Plain with { Changes = true }), _client.SetAsync(stage.A, "counters", Counters));
        await DoAsync(PutAsync(stage.A, "used", "old"), PutAsync(stage.C, "used-by-c", "old"));
        await stage.B.StopAsync();
        var copy = stage.B.Disk.Copy();
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(3);
        await CreateLocksWithoutCAsync();
        await DoAsync(_client.WithdrawAsync(stage.A, withdrawn), PutAsync(stage.A, "used", "missed"), IncrementAsync(stage.A, "missed"));
        await DoAsync(_client.PutAsync(stage.C, ("locks", "stray"), WriteMode.One));
        stage.Isolate(stage.A);
        stage.Wipe(stage.B);
        if (isCopy) stage.B.Disk.Restore(copy);
        for (var start = 0; start < 2; start++)
        {
            stage.B.Kill();
            await stage.B.EnsureRunningAsync();
            await stage.PassAsync(15);
            foreach (var node in new[] { stage.B, stage.C })
            {
                await ExpectAnswersAsync(node, KvErrorCode.QuorumNotMet);
                stage.Expect(!await PutAsync(node, "locks", Keys[0]), $"{node.Name} took a plain write to a linearizable bucket");
                stage.Expect(await DenialAsync(node, withdrawn, AccessNeed.Read) == DenialKind.NotReady, "a key in doubt was judged");
                stage.Expect(await DenialAsync(node, kept, AccessNeed.AdministerCluster) is null, "the administrator is locked out");
                await DoAsync(PutAsync(node, "set-up", "new"), PutAsync(node, "used", "new"), PutAsync(node, "used-by-c", "new"));
                await DoAsync(IncrementAsync(node, $"new-{node.Name}"));
                stage.Expect(await GetAsync(node, "used", "old") is { Siblings: [_] }, $"{node.Name} did not serve a value that it found");
            }
        }

        stage.Isolate();
        await stage.PassAsync(15);
        foreach (var node in new[] { stage.B, stage.C })
        {
            await ExpectAnswersAsync(node, null);
            stage.Expect(await DenialAsync(node, withdrawn, AccessNeed.Read) == DenialKind.NoKey, "a withdrawn key was not refused");
            stage.Expect(await DenialAsync(node, kept, AccessNeed.Read) is null, "a key in force was refused");
        }
    }

    /// <summary>C's writes are the first thing that B and C exchange.</summary>
    private async Task UnwarnedAsync()
    {
        await CreateLocksWithoutCAsync();
        stage.Cut(stage.A, stage.B);
        stage.Wipe(stage.B);
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(3);
        stage.Isolate(stage.A);
        var rounds = new List<Task>();
        for (var i = 0; i < 20; i++)
        {
            rounds.Add(ExpectNoLocksAsync(stage.C));
            await stage.PassAsync(0.05);
        }

        await Task.WhenAll(rounds);
    }

    /// <summary>B and C are home replicas of some keys, and fallbacks of others.</summary>
    private async Task MinorityAsync()
    {
        await DoAsync([.. Keys.Select(key => PutAsync(stage.A, "used", $"old-{key}"))]);
        await CreateLocksWithoutCAsync();
        await DoAsync([.. Keys.Select(key => PutAsync(stage.A, "used", key))]);
        stage.Wipe(stage.B);
        stage.Isolate(stage.B, stage.C);
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(15);
        foreach (var node in new[] { stage.B, stage.C })
        {
            await ExpectNoLocksAsync(node);
            var reads = await Task.WhenAll(Keys.Select(key => GetAsync(node, "used", key)));
            stage.Expect(reads.All(static read => read?.Error is not null), $"{node.Name} called a key missing");
            await DoAsync([.. Keys.Select(key => PutAsync(node, "used", $"new-{key}"))]);
        }
    }

    /// <summary>Only B and C have a bucket's key. The others are a majority, and must not take B's word that the bucket is empty.</summary>
    private async Task ForgottenKeysAsync()
    {
        stage.Isolate(stage.B, stage.C);
        await stage.PassAsync(15);
        await DoAsync(PutAsync(stage.C, "used", "only"));
        stage.Wipe(stage.B);
        stage.Isolate(stage.C);
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(15);
        stage.Expect(!await _client.SetAsync(stage.A, "used", Locks), "a bucket with an acknowledged write changed its kind");
        await DoAsync(_client.SetAsync(stage.A, "unused", Locks with { DeadNodes = stage.C.Name }));
    }

    /// <summary>A disk is replaced, and later all nodes start on copies. Each time, the very first requests must succeed.</summary>
    private async Task AllAnswerAsync()
    {
        var (key, nodes) = (_client.NewKey(), stage.World.Nodes);
        await DoAsync(_client.AddAsync(stage.A, key));
        stage.Wipe(stage.B);
        await stage.B.EnsureRunningAsync();
        await Task.WhenAll(nodes.Select(node => UseAsync(node, "replaced")));
        await stage.PassAsync(15);
        await Task.WhenAll(nodes.Select(static node => node.StopAsync()));
        foreach (var node in nodes)
        {
            var copy = node.Disk.Copy();
            node.Wipe();
            node.Disk.Restore(copy);
        }

        await Task.WhenAll(nodes.Select(static node => node.EnsureRunningAsync()));
        await Task.WhenAll(nodes.Select(node => UseAsync(node, "copied")));

        async Task UseAsync(SimulatedNode node, string bucket)
        {
            var (denial, read) = (DenialAsync(node, key, AccessNeed.Read), GetAsync(node, bucket, "none"));
            await DoAsync(PutAsync(node, bucket, node.Name));
            stage.Expect(await denial is null && await read is { Error: null }, $"{node.Name} refused a read of {bucket}");
        }
    }

    private async Task CreateLocksWithoutCAsync()
    {
        stage.Isolate(stage.C);
        await stage.PassAsync(10);
        await DoAsync(_client.SetAsync(stage.A, "locks", Locks));
        await DoAsync([.. Keys.Select(key => _client.PutAsync(stage.A, ("locks", key), WriteMode.IfAbsent))]);
    }

    private async Task ExpectNoLocksAsync(SimulatedNode node)
    {
        var reading = Task.WhenAll(Keys[..8].Select(key => _client.ReadAsync(node, ("locks", key))));
        var written = await Task.WhenAll(Keys[8..].Select(key => PutAsync(node, "locks", key)));
        await reading;
        stage.Expect(!written.Contains(true), $"{node.Name} took a plain write to a linearizable bucket");
    }

    private Task ExpectAnswersAsync(SimulatedNode node, KvErrorCode? code)
    {
        return Task.WhenAll(
            AskAsync("a lock", async (ICoordinatorGrain it) => (await it.GetAsync(new(("locks", Keys[1]), null, null), default)).Error),
            AskAsync("a value", async (ICoordinatorGrain it) => (await it.GetAsync(new(("used", "missed"), null, null), default)).Error),
            AskAsync("a sum", async (ICoordinatorGrain it) => (await it.GetAsync(new(("counters", "missed"), null, null), default)).Error),
            AskAsync("a bucket", async (ICoordinatorGrain it) => (await it.GetBucketAsync("locks", default)).Error),
            AskAsync("the buckets", async (IListingGrain it) => (await it.ListBucketsAsync(null, null, default)).Error),
            AskAsync("the keys", async (IListingGrain it) => (await it.ListKeysAsync(new("used"), default)).Error),
            AskAsync("the access keys", async (IAccessGrain it) => (await it.ListAsync()).Error));

        async Task AskAsync<TGrain>(string what, Func<TGrain, Task<RequestError?>> ask)
            where TGrain : IGrainWithIntegerKey
        {
            var error = await node.Process!.Run(() => ask(node.Service<IGrainFactory>().GetGrain<TGrain>(0)));
            stage.Expect(error?.Code == code, $"{node.Name} was asked for {what}: {error?.Detail ?? "it answered"}");
        }
    }

    private async Task<DenialKind?> DenialAsync(SimulatedNode node, KeyLife key, AccessNeed need)
    {
        var answer = await stage.World.AskAsync(node, (IAccessGrain grain) => grain.CheckAsync(new(key.Text)));
        return new Permission(need, "used").Check(answer!)?.Kind;
    }

    private Task<GetResult?> GetAsync(SimulatedNode node, string bucket, string key) =>
        stage.World.AskAsync(node, (ICoordinatorGrain grain) => grain.GetAsync(new((bucket, key), null, null), default));

    private async Task<bool> IncrementAsync(SimulatedNode node, string key)
    {
        var update = new DataUpdate(new ObjectKey("counters", key), DataOperation.Increment(1));
        return await stage.World.AskAsync(node, (IDataGrain grain) => grain.UpdateAsync(update, default)) is { Error: null };
    }

    private Task<bool> PutAsync(SimulatedNode node, string bucket, string key) => _client.PutAsync(node, (bucket, key), WriteMode.Quorum);

    private async Task DoAsync(params Task<bool>[] calls) =>
        stage.Expect(!(await Task.WhenAll(calls)).Contains(false), "a request failed that needs no absent node");
}

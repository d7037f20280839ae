using OrleansKv.Coordination.Quorums;
using OrleansKv.Replication;
using OrleansKv.Services.Replication;
using OrleansKv.Simulation.Catalog;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;
using OrleansKv.Topology.Ring;
using static OrleansKv.Simulation.Catalog.CatalogClient;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Changes of the catalog that some node misses or forgets.</summary>
internal sealed class CatalogScenarios(Stage stage)
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 8).Select(static i => $"k{i}")];

    private readonly CatalogClient _client = new(stage.World);

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        Of("stray-writes", static it => it.StrayWritesAsync(), PlantedBug.AcceptOverwritesStray, PlantedBug.StraysDropped),
        Of("stray-hints", static it => it.StrayHintsAsync(), PlantedBug.StraysDropped) with { Nodes = 5 },
        Of("stray-leaves", static it => it.StrayLeavesAsync()) with { Nodes = 4 },
        Of("stray-partitions", static it => it.StrayPartitionsAsync(), PlantedBug.StraysDropped) with { Nodes = 4 },
        Of("stale-coordinator", static it => it.StaleCoordinatorAsync(), PlantedBug.PlainReadNotFenced),
        Of("stale-proposer", static it => it.StaleProposerAsync(), PlantedBug.CopyVersionIgnored),
        Of("lost-catalog", static it => it.ForgetAsync(isRestored: false), PlantedBug.LostCatalogVotes, PlantedBug.LostCatalogCreates),
        Of("restored-catalog", static it => it.ForgetAsync(isRestored: true), PlantedBug.LostCatalogVotes, PlantedBug.LostCatalogCreates),
        Of("two-lost-catalogs", static it => it.TwoLostAsync()),
        Of("withdrawn-key", static it => it.WithdrawnKeyAsync(), PlantedBug.WithdrawnKeyForgotten),
        Of("dead-creator", static it => it.DeadCreatorAsync(), PlantedBug.ReservationStays),
        Of("unheard-decision", static it => it.UnheardAsync(), PlantedBug.AcceptedChangeIgnored),
        Of("rival-changes", static it => it.RivalsAsync()) with { Spares = 3 },
    ];

    private static DirectedScenario Of(string name, Func<CatalogScenarios, Task> run, params ImmutableArray<string> finds) => new(
        name,
        async stage =>
        {
            var scenario = new CatalogScenarios(stage);
            await run(scenario);
            stage.Isolate();
            await stage.PassAsync(30);
            await scenario._client.FinishAsync();
        },
        finds);

    /// <summary>Consensus writes the same keys as soon as C is back, before C has set its own values aside.</summary>
    private async Task StrayWritesAsync()
    {
        stage.Isolate(stage.C);
        await Task.WhenAll(PutAllAsync(stage.C, "locks", WriteMode.One), SetAsync(stage.A, "locks", Locks));
        stage.Isolate();
        await PutAllAsync(stage.A, "locks", WriteMode.IfAbsent);
    }

    /// <summary>C is a home replica of some keys and a fallback for the others. It crashes before and after its return.</summary>
    private async Task StrayHintsAsync()
    {
        await StrayInAllKindsAsync();
        await CrashAsync(stage.C);
        stage.Isolate();
        await stage.UntilAsync(() => stage.C.Service<NodeCatalog>().StateOf("locks") == BucketState.Linearizable);
        await CrashAsync(stage.C);
    }

    /// <summary>C places keys by their whole names, while the others learn that they share a partition. Then it writes once more.</summary>
    private async Task StrayPartitionsAsync()
    {
        stage.Isolate(stage.C);
        await stage.PassAsync(15);
        (string, BucketProperties)[] kinds = [("split", Plain), ("split-locks", Locks)];
        foreach (var (bucket, kind) in kinds)
            await Task.WhenAll(PutAllAsync(stage.C, bucket, WriteMode.One), SetAsync(stage.A, bucket, kind with { PartitionBy = "k" }));
        stage.Isolate();
        await Task.WhenAll(Keys.Select(key => _client.PutAsync(stage.C, ("split", $"late-{key}"), WriteMode.Quorum)));
    }

    /// <summary>C is switched off as soon as it has left the ring.</summary>
    private async Task StrayLeavesAsync()
    {
        await StrayInAllKindsAsync(largerN: 3);
        stage.Isolate();
        await stage.UntilAsync(() => stage.A.Service<Peers>().IsReachable(stage.C.Name));
        await stage.CommitAsync(new RingChange(RingChangeKind.Leave, stage.C.Name));
        await stage.UntilAsync(() => !stage.World.Ring.Contains(stage.C.Name) && !stage.World.Ring.State.IsChanging());
        stage.C.Kill();
    }

    private async Task StrayInAllKindsAsync(int largerN = 5)
    {
        stage.Isolate(stage.C);
        await stage.PassAsync(15);
        (string, BucketProperties)[] kinds =
            [("locks", Locks), ("counters", Counters), ("fewer", Plain with { N = 1 }), ("more", Plain with { N = largerN })];
        foreach (var (bucket, kind) in kinds)
            await Task.WhenAll(PutAllAsync(stage.C, bucket, WriteMode.One), SetAsync(stage.A, bucket, kind));
    }

    /// <summary>Each kind of request is C's first one after its return.</summary>
    private async Task StaleCoordinatorAsync()
    {
        foreach (var mode in new WriteMode?[] { null, WriteMode.IfAbsent, WriteMode.Quorum, WriteMode.One })
        {
            var bucket = $"locks{mode}";
            stage.Isolate(stage.C);
            await SetAsync(stage.A, bucket, Locks);
            await PutAllAsync(stage.A, bucket, WriteMode.IfAbsent);
            stage.Isolate();
            await Task.WhenAll(Keys.Select(key =>
                mode is null ? _client.ReadAsync(stage.C, (bucket, key)) : _client.PutAsync(stage.C, (bucket, key), mode.Value)));
            await stage.PassAsync(5);
        }
    }

    /// <summary>A keeps its term while the bucket becomes a read-only copy, so no promise tells it.</summary>
    private async Task StaleProposerAsync()
    {
        await stage.DoAsync(stage.A, Stage.Put("before"));
        stage.Isolate(stage.A);
        var copy = new BucketCopy(Stage.Key.Bucket, 0, "first") { LinkId = "id", LinkName = "east", Since = stage.World.Clock.GetUtcNow() };
        var error = await stage.B.Process!.Run(() => stage.B.Service<ReplicationSync>().StoreAsync(copy));
        stage.Expect(error is null, $"the bucket did not become a copy: {error}");
        stage.Isolate();
        stage.Expect((await stage.TryAsync(stage.A, Stage.Put("after"))).Outcome != CallOutcome.Ok, "a read-only copy took a write");
    }

    /// <summary>A and B decide changes, and B forgets them. B and C must not decide others without A.</summary>
    private async Task ForgetAsync(bool isRestored)
    {
        var key = await AddTwoKeysAsync();
        await stage.B.StopAsync();
        var copy = stage.B.Disk.Copy();
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(3);
        stage.Isolate(stage.C);
        await WithdrawAsync(key);
        await SetAsync(stage.A, "locks", Locks);
        await PutAllAsync(stage.A, "locks", WriteMode.IfAbsent);
        stage.Isolate(stage.A);
        stage.Wipe(stage.B);
        if (isRestored) stage.B.Disk.Restore(copy);
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(15);
        foreach (var node in new[] { stage.B, stage.C })
        {
            await Task.WhenAll(
                _client.SetAsync(node, "other", Counters), _client.ListKeysAsync(node), _client.ReadAsync(node, ("locks", Keys[0])),
                _client.PutAsync(node, ("locks", Keys[1]), WriteMode.IfAbsent),
                _client.PutAsync(node, ("locks", Keys[2]), WriteMode.Quorum));
        }

        // Once all have met, B must vote again.
        stage.Isolate();
        await stage.PassAsync(20);
        stage.Isolate(stage.A);
        await SetAsync(stage.C, "later", Counters);
    }

    /// <summary>Two new disks are a majority, and meet each other first.</summary>
    private async Task TwoLostAsync()
    {
        await WithdrawAsync(await AddTwoKeysAsync());
        await SetAsync(stage.A, "counters", Counters);
        var (survivor, lost) = (stage.World.Nodes[2], stage.World.Nodes[..2]);
        stage.Isolate(survivor);
        foreach (var node in lost) stage.Wipe(node);
        await Task.WhenAll(lost.Select(static node => node.EnsureRunningAsync()));
        await stage.PassAsync(15);
        await _client.SetAsync(lost[0], "other", Locks);
        stage.Isolate();
        await stage.PassAsync(20);
        survivor.Kill();
        await SetAsync(lost[0], "later", Counters);
    }

    /// <summary>The key stays in the settings of C, which misses the withdrawal, and of B, which loses its disk.</summary>
    private async Task WithdrawnKeyAsync()
    {
        var key = _client.ConfigureKey();
        await CrashAsync(stage.C);
        await stage.PassAsync(3);
        await AddTwoKeysAsync();
        stage.Isolate(stage.C);
        await WithdrawAsync(key);
        await CrashAsync(stage.C);
        stage.Isolate();
        await stage.PassAsync(5);
        stage.Wipe(stage.B);
        await stage.B.EnsureRunningAsync();
    }

    private async Task DeadCreatorAsync()
    {
        var creating = _client.SetAsync(stage.A, "locks", Locks);
        while (stage.B.Service<NodeCatalog>().StateOf("locks") != BucketState.Reserved) await stage.PassAsync(0.0002);
        stage.A.Kill();
        await creating;
        await PutAllAsync(stage.B, "locks", WriteMode.IfAbsent);
    }

    /// <summary>Only A learns that its change is decided. B has accepted it, so C must finish it before its own.</summary>
    private async Task UnheardAsync()
    {
        stage.Cut(stage.A, stage.C);
        var first = _client.SetAsync(stage.A, "first", Plain with { Changes = true });
        while (stage.B.Service<RingJournal>().Record.Accepted is null) await stage.PassAsync(0.0001);
        stage.World.Network.Link(stage.A.Name, stage.B.Name).Cut();
        await stage.PassAsync(0.1);
        await Task.WhenAll(first, SetAsync(stage.C, "second", Counters));
    }

    /// <summary>All nodes change the catalog at once, while all voters are replaced.</summary>
    private async Task RivalsAsync()
    {
        var (nodes, isOver) = (stage.World.Nodes, false);
        var changing = Task.WhenAll(nodes.Select(async node =>
        {
            for (var i = 0; !isOver; i++)
            {
                await SetAsync(node, $"{node.Name}-{i}", Locks);
                await _client.PutAsync(node, ($"{node.Name}-{i}", "lock"), WriteMode.IfAbsent);
                await stage.PassAsync(1 - (stage.World.Now.TotalSeconds % 1));
            }
        }));
        await stage.CommitAsync(
            [.. nodes.Zip(nodes[3..], static (old, by) => new RingChange(RingChangeKind.Replace, old.Name, By: by.Name))]);
        await stage.UntilAsync(() => !stage.World.Ring.State.IsChanging());
        isOver = true;
        await changing;
        foreach (var node in nodes[..3]) node.Kill();
    }

    private static Task CrashAsync(SimulatedNode node)
    {
        node.Kill();
        return node.EnsureRunningAsync();
    }

    /// <summary>The last administrator's key cannot be withdrawn.</summary>
    private async Task<KeyLife> AddTwoKeysAsync()
    {
        var key = _client.NewKey();
        stage.Expect(await _client.AddAsync(stage.A, key) && await _client.AddAsync(stage.A, _client.NewKey()), "a key was not added");
        return key;
    }

    private async Task WithdrawAsync(KeyLife key) => stage.Expect(await _client.WithdrawAsync(stage.A, key), "the key was not withdrawn");

    private async Task SetAsync(SimulatedNode node, string bucket, BucketProperties properties) =>
        stage.Expect(await _client.SetAsync(node, bucket, properties), $"{node.Name} did not change {bucket}");

    /// <summary>A create by consensus may end as unknown, once, if its proposer has just been cut off.</summary>
    private Task PutAllAsync(SimulatedNode node, string bucket, WriteMode mode) => Task.WhenAll(Keys.Select(async key =>
        stage.Expect(
            await _client.PutAsync(node, (bucket, key), mode, repeatsUnknown: mode == WriteMode.IfAbsent),
            $"{node.Name} did not write {bucket}/{key}")));
}

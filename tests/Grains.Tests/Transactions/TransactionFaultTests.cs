using System.Collections.Concurrent;
using OrleansKv.Changes;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Hosting;
using OrleansKv.Primitives.Transactions;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Services.Transactions;
using OrleansKv.Storage.Files;
using static OrleansKv.Transactions.SteppedTransaction;

namespace OrleansKv.Transactions;

/// <summary>Transactions whose coordinators die, or whose replicas fail, lag or move.</summary>
public sealed class TransactionFaultTests(LinearizableCluster cluster) : IClassFixture<LinearizableCluster>, IDisposable
{
    private KvTestCluster _kv = cluster.Kv;

    public void Dispose() => cluster.Refuses = null;

    /// <summary>The cases run together, because each waits for an entry to become idle.</summary>
    [Fact]
    public async Task The_sweep_ends_what_dead_coordinators_leave_and_spares_a_live_one()
    {
        var key = await NewKeyAsync();
        using var live = await PrepareAsync(_kv, (key, Put("new")));

        await Task.WhenAll(
            AbandonAsync(commits: false), AbandonAsync(commits: true), PrepareAfterTheAbortAsync(), PrepareAfterTheEntryIsGoneAsync());

        await UntilGaugesAsync(static node => node is { Entries: 1, Intents: 1, OldestSeconds: > 0 });
        await live.EndAsync();
        Assert.Equal(["new"], await _kv.ValuesAsync(key));
        await UntilGaugesAsync(static node => node is { Entries: 0, Intents: 0, OldestSeconds: 0 });
    }

    [Fact]
    public async Task A_decision_stays_while_a_key_cannot_be_settled()
    {
        var key = await NewKeyAsync();
        using var dead = await PrepareAsync(_kv, (key, Put("new")));
        cluster.Refuses = (_, written) => written == key;
        await dead.CommitAsync();
        var table = TransactionTable.Read((await RunAsync(_kv, dead.Table, RegisterOperation.Read)).Content!);
        var peers = _kv.Service<Peers>();
        var impatient = new TransactionRecovery(
            peers.Time, peers.Options with { RequestTimeout = TimeSpan.FromMilliseconds(500) }, peers.Catalog, _kv.Service<Registers>(),
            _kv.Service<BucketLookup>(), Microsoft.Extensions.Logging.Abstractions.NullLogger<TransactionSweep>.Instance);
        var entry = table.Entries.Single(each => each.Number == dead.Id.Number);

        Assert.Equal(RecoveryStage.Open, await impatient.RecoverAsync(dead.Id.N, dead.Id.Table, entry, RecoveryStage.Open));
        Assert.Equal(TransactionState.Committed, await dead.StateAsync());

        cluster.Refuses = null;
        var stage = await _kv.Service<TransactionRecovery>().RecoverAsync(dead.Id.N, dead.Id.Table, entry, RecoveryStage.Open);
        Assert.Equal(RecoveryStage.Forgotten, stage);
        Assert.Equal(["new"], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task Only_a_commit_makes_an_event_also_where_a_slow_replica_stores_several_steps_at_once()
    {
        ObjectKey key = new(await _kv.NewBucketAsync(hasFeed: true), "k"), missing = key with { Key = "missing" };
        var slow = (await _kv.HomesAsync(key))[2];
        await Eventually.TrueAsync(() => Task.FromResult(_kv.ServiceOf<NodeJournals>(slow).Follows(key.Bucket)), "the feed is on");
        await RunAsync(_kv, key, Put("old"));
        await _kv.UntilSameAsync(key);
        var (feed, stored) = (_kv.Grains.GetGrain<IChangesGrain>(0), new TaskCompletionSource());
        var since = (await feed.ReadAsync(key.Bucket, new(ChangesRequest.Now), default)).Next;
        var journal = _kv.ServiceOf<NodeJournals>(slow).Find(key.Bucket)!;
        await Eventually.TrueAsync(
            () => Task.FromResult(journal.HighWatermark > journal.Head.Runs[0].After), "the first write is numbered");
        var end = journal.HighWatermark;
        cluster.StoreOf(slow).AfterWrite = written => written == key ? stored.Task : Task.CompletedTask;

        using var aborted = await PrepareAsync(_kv, (key, Put("staged")), (missing, Put("staged")));
        await aborted.EndAsync(commits: false);
        using var open = await PrepareAsync(_kv, (key, Put("new")), (missing, SteppedTransaction.Lock));
        stored.SetResult();
        Assert.Empty(await ChangesAsync());
        // Readers skip the repeats of recent entries only.
        Assert.Equal(end, journal.HighWatermark);

        await open.EndAsync();
        Assert.Equal("new"u8.ToArray(), Assert.Single(await ChangesAsync()).Versions.Single().Value);

        async Task<Change[]> ChangesAsync()
        {
            await _kv.UntilSameAsync(key);
            var page = await feed.ReadAsync(key.Bucket, new(since, WithValues: true), default);
            Assert.Null(page.Error);
            return [.. page.Changes];
        }
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task The_sweep_goes_on_after_a_restart_of_all_nodes()
    {
        var disks = new ConcurrentDictionary<string, FakeDirectory>();
        ObjectKey pending, committed;
        await using (_kv = await StartAsync(3, Configure))
        {
            (pending, committed) = (await NewKeyAsync(), await NewKeyAsync());
            using var first = await PrepareAsync(_kv, (pending, Put("new")));
            using var second = await PrepareAsync(_kv, (committed, Put("new")));
            await second.CommitAsync();
        }

        await using var restarted = _kv = await StartAsync(3, Configure);
        foreach (var key in new[] { pending, committed }) await _kv.UntilFreeAsync(key);
        await UntilGaugesAsync(static node => node.Entries == 0);
        Assert.Empty(await _kv.ValuesAsync(pending));
        Assert.Equal(["new"], await _kv.ValuesAsync(committed));

        void Configure(string node, ISiloBuilder silo) => silo.UseLogStore(disks.GetOrAdd(node, static _ => new()), new());
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Intents_and_tables_survive_a_join_a_leave_and_a_lost_disk()
    {
        await using var own = _kv = await StartAsync(5);
        _kv.EntersByFirstNode = true;
        var open = new List<(ObjectKey Key, SteppedTransaction Transaction)>();
        foreach (var n in new[] { 3, 5 })
        {
            var bucket = await _kv.NewBucketAsync(n);
            foreach (var key in Enumerable.Range(0, 8).Select(i => new ObjectKey(bucket, $"k{i}")))
            {
                open.Add((key, await BeginAsync(_kv, [key], n)));
                await open[^1].Transaction.PrepareAsync(key, Put("new"));
            }
        }

        await _kv.RestartAsync("Silo_5");
        await _kv.CarryOutAsync(new RingChange(RingChangeKind.Join, "Silo_5"));
        await _kv.CarryOutAsync(new RingChange(RingChangeKind.Leave, "Silo_1"));
        foreach (var (_, transaction) in open)
            using (transaction) await transaction.CommitAsync();
        await _kv.KillAsync("Silo_2");
        await _kv.RestartAsync("Silo_2");

        foreach (var (key, transaction) in open)
        {
            await transaction.UntilForgottenAsync();
            await Eventually.TrueAsync(async () => !(await _kv.CopiesAsync(key)).Contains(null), "the key is refilled");
            Assert.False(await _kv.IsLockedAsync(key));
            Assert.Equal(["new"], await _kv.ValuesAsync(key));
        }
    }

    private static Task<KvTestCluster> StartAsync(int nodes, Action<string, ISiloBuilder>? configure = null) => KvTestCluster.StartAsync(
        nodes,
        static options => options with
        {
            Ring = new() { KeyRanges = 8 },
            Handoff = options.Handoff with { DropDelay = TimeSpan.FromMilliseconds(500), MaxSlowdown = 1 },
            AntiEntropy = options.AntiEntropy with { MaxSlowdown = 1 },
        },
        configureSilo: configure);

    private async Task AbandonAsync(bool commits)
    {
        var (first, second) = (await NewKeyAsync(), await NewKeyAsync());
        var dead = await PrepareAsync(_kv, (first, Put("new")), (second, Put("new")));
        if (commits) await dead.CommitAsync();
        dead.Dispose();

        await dead.UntilForgottenAsync();
        foreach (var key in new[] { first, second })
        {
            Assert.False(await _kv.IsLockedAsync(key));
            Assert.Equal(commits ? "new" : null, (await _kv.ValuesAsync(key)).SingleOrDefault());
        }
    }

    private async Task PrepareAfterTheAbortAsync()
    {
        var (first, late) = (await NewKeyAsync(), await NewKeyAsync());
        var frozen = await BeginAsync(_kv, [first, late], deadline: long.MaxValue);
        await frozen.PrepareAsync(first, Put("new"));
        frozen.Dispose();
        await _kv.UntilFreeAsync(first);

        await frozen.PrepareAsync(late, Put("new"));
        Assert.Empty(await _kv.ValuesAsync(late));
        Assert.Equal(TransactionState.Aborted, await frozen.DecideAsync(TableAction.Commit));
        await frozen.DecideAsync(TableAction.Forget);
    }

    private async Task PrepareAfterTheEntryIsGoneAsync()
    {
        var key = await NewKeyAsync();
        await RunAsync(_kv, key, Put("old"));
        using var late = await BeginAsync(_kv, [key]);
        await late.EndAsync(commits: false);
        await late.PrepareAsync(key, SteppedTransaction.Lock);

        await _kv.UntilFreeAsync(key);
        Assert.Equal(["old"], await _kv.ValuesAsync(key));
    }

    private async Task<ObjectKey> NewKeyAsync() => new(await _kv.NewBucketAsync(), "k");

    /// <summary>A minority may have missed a round, and repair is paused.</summary>
    private Task UntilGaugesAsync(Func<TransactionSweep, bool> holds) => Eventually.TrueAsync(
        () => Task.FromResult(IntentCluster.Nodes.Select(_kv.ServiceOf<TransactionSweep>).Count(holds) >= 2), "the gauges show it");
}

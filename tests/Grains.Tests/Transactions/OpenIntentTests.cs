using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Deletions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Replication;
using OrleansKv.Services.Transactions;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;
using static OrleansKv.Transactions.SteppedTransaction;

namespace OrleansKv.Transactions;

/// <summary>What happens to a key between its prepare and its commit.</summary>
public sealed partial class OpenIntentTests(IntentCluster cluster) : IClassFixture<IntentCluster>, IAsyncLifetime
{
    private const long Full = IntentCluster.Reserve - 1, Exhausted = (IntentCluster.Reserve / 2) - 1;

    private readonly KvTestCluster _kv = cluster.Kv;
    private string _bucket = "";

    private ObjectKey Old => new(_bucket, "k/old");

    private ObjectKey Added => new(_bucket, "k/added");

    private ObjectKey Missing => new(_bucket, "missing");

    private IKeyspaceGrain Keyspace => _kv.Service<IGrainFactory>().GetGrain<IKeyspaceGrain>(0);

    public async Task InitializeAsync()
    {
        _bucket = await _kv.NewBucketAsync();
        await RunAsync(_kv, Old, Put("old"));
    }

    public Task DisposeAsync()
    {
        cluster.UseMemory(0, MemoryLevel.Normal);
        return cluster.LeaveFreeAsync(null);
    }

    [Fact]
    public async Task Reaping_spares_intents_on_missing_and_expired_keys_and_takes_what_transactions_leave()
    {
        ObjectKey answer = new(RegisterRecords.TransactionsOf(3), $"answer/{_bucket}"), released = new(_bucket, "released");
        using var open = await BeginAsync(_kv, [Old, Added, Missing], n: 4);
        await open.PrepareAsync(Added, Put("new"));
        await open.PrepareAsync(Missing, SteppedTransaction.Lock);
        await RunAsync(_kv, Old, Put("old") with { Ttl = 300 });
        await open.PrepareAsync(Old, Put("new"));

        // These end later than the others, so reaping has passed those by then.
        using var other = await PrepareAsync(_kv, (released, SteppedTransaction.Lock), (answer, Put("answer") with { Ttl = 900 }));
        await other.EndAsync();
        foreach (var key in new[] { released, answer }) await _kv.UntilReapedAsync(key);

        foreach (var key in new[] { Old, Added, Missing }) Assert.True(await _kv.IsLockedAsync(key), key.Key);
        Assert.Empty(await ExportAsync());
        await open.EndAsync();
        Assert.Equal(["k/added=new", "k/old=new"], await ExportAsync());
        await _kv.UntilReapedAsync(open.Table);
    }

    [Theory]
    [InlineData("Keys", null)]
    [InlineData("Prefix", "k/")]
    [InlineData("Bucket", null)]
    public async Task A_deletion_takes_staged_values_before_it_finishes_and_a_late_settle_harms_nothing(string scope, string? prefix)
    {
        using var open = await PrepareAsync(_kv, (Old, Put("new")), (Added, Put("new")));
        Assert.Null((await _kv.Cluster.StartDeletionAsync(_bucket, Enum.Parse<DeletionScope>(scope), prefix)).Error);
        await open.CommitAsync();
        await open.SettleAsync(Old);

        await Eventually.TrueAsync(() => Task.FromResult(_kv.Service<DeletionTable>().FindUnfinished(Added) is null), "it is finished");
        Assert.False(await _kv.IsLockedAsync(Added));
        foreach (var key in new[] { Old, Added }) Assert.Empty(StoredIntents.PossibleValues(await _kv.LatestAsync(key)));

        var same = BucketLookup.Linearizable;
        foreach (var kind in new[] { same with { N = 1 }, same with { Consistency = Consistency.Strong } })
            Assert.Equal(KvErrorCode.BucketInUse, (await _kv.Coordinator.PutBucketAsync(_bucket, kind, default)).Error?.Code);
        Assert.Null((await _kv.PutAsync(Added, "later")).Error);
        await open.SettleAsync(Added);
        await open.DecideAsync(TableAction.Forget);
        Assert.Equal(["k/added=later"], await ExportAsync());
    }

    [Fact]
    public async Task A_bucket_is_not_empty_while_a_commit_could_bring_a_value()
    {
        var (bucket, node) = (await _kv.NewBucketAsync(), _kv.Service<IGrainFactory>().GetGrain<IReplicatorGrain>("Silo_0"));
        using var open = await PrepareAsync(_kv, ((bucket, "k"), Put("new")));
        await _kv.UntilSameAsync((bucket, "k"));
        Assert.True(await node.HasValuesAsync(bucket));

        await open.EndAsync(commits: false);
        await Eventually.TrueAsync(async () => !await node.HasValuesAsync(bucket), "it is empty");
    }

    [Fact]
    public async Task A_flush_takes_a_value_that_is_on_its_way_from_one_key_to_another()
    {
        using var rename = await PrepareAsync(_kv, (Old, Delete), (Added, Put("old")));
        await rename.CommitAsync();
        await rename.SettleAsync(Old);

        await StepsAsync(cursor => Keyspace.DeleteAsync(_bucket, cursor));

        Assert.Empty(await _kv.ValuesAsync(Added));
        await rename.DecideAsync(TableAction.Forget);
    }

    [Theory]
    [InlineData("disk", false)]
    [InlineData("disk", true)]
    [InlineData("memory", false)]
    [InlineData("memory", true)]
    public async Task Full_nodes_finish_transactions_and_run_those_that_add_no_value(string what, bool isExhausted)
    {
        using var open = await PrepareAsync(_kv, (Old, Put("new")), (Added, Put("new")));
        if (what == "disk") await cluster.LeaveFreeAsync(isExhausted ? Exhausted : Full);
        else cluster.UseMemory(isExhausted ? 90 : 70, isExhausted ? MemoryLevel.Exhausted : MemoryLevel.Full);
        await open.EndAsync();

        foreach (var commits in new[] { false, true })
        {
            Assert.Equal(["k/added=new", "k/old=new"], await ExportAsync());
            using var next = await PrepareAsync(_kv, (Old, RegisterOperation.Read), (Added, Delete), (Missing, Delete));
            // The lock has made a record, and that must not let a value in.
            Assert.Equal(KvErrorCode.StoreFull, (await TryAsync(_kv, Missing, next.PrepareOf(Put("new")))).Error?.Code);
            await next.EndAsync(commits);
        }

        Assert.Equal(["k/old=new"], await ExportAsync());
    }

    [Theory]
    [InlineData(ReplicaNode.MaxFreeAnswerBytes, WriteStatus.Stored)]
    [InlineData(ReplicaNode.MaxFreeAnswerBytes + 1, WriteStatus.StoreFull)]
    internal async Task The_last_of_a_disk_takes_only_small_answers(int bytes, WriteStatus expected)
    {
        ObjectKey key = new(RegisterRecords.TransactionsOf(3), $"answer/{_bucket}");
        var replica = await _kv.Service<Peers>().OpenOwnAsync(KeySpace.RangeOf(key.Bucket, key.Key, IntentCluster.Ranges));
        await cluster.LeaveFreeAsync(Exhausted);

        var record = StoredIntentTests.RecordOf(value: null, staged: new string('x', bytes));
        MergeCommand repair = new(key, record, ConflictPolicy.Siblings, RingVersion: 1);
        WriteStatus status;
        // Reaping changes the ticket.
        do status = await replica.MergeAsync(repair with { RepairTicket = replica.RepairTicket });
        while (status == WriteStatus.NeedsConsensus);
        Assert.Equal(expected, status);
    }

    [Theory]
    [InlineData(ReplicaNode.MaxFreeAnswerBytes, null)]
    [InlineData(ReplicaNode.MaxFreeAnswerBytes + 1, KvErrorCode.StoreFull)]
    public async Task A_proposer_with_a_full_disk_stages_only_small_answers(int bytes, KvErrorCode? expected)
    {
        ObjectKey key = new(RegisterRecords.TransactionsOf(3), $"answer/{_bucket}");
        using var open = await BeginAsync(_kv, [key]);
        await cluster.LeaveFreeAsync(Full);

        Assert.Equal(expected, (await TryAsync(_kv, key, open.PrepareOf(Put(new string('x', bytes))))).Error?.Code);
        await open.EndAsync(commits: false);
    }

    [Fact]
    public async Task A_transaction_with_a_failed_condition_frees_its_keys_while_it_waits_for_another()
    {
        using var older = await PrepareAsync(_kv, (Old, Put("new")));
        KeySteps[] keys = [new(Old, [Put("x")]), new(Added, [Put("x")]), new(Missing, [new(RegisterAction.AtLeast) { Amount = 1 }])];
        var doomed = RunPlanAsync(keys);
        await Eventually.TrueAsync(() => Task.FromResult(_kv.Service<TransactionSweep>().Intents >= 2), "both hold a key");

        Assert.Null((await RunPlanAsync(new(Added, [Put("new")]), new(Missing, [RegisterOperation.Read]))).Error);

        Assert.False(doomed.IsCompleted);
        await older.EndAsync();
        Assert.Equal(KvErrorCode.PreconditionFailed, (await doomed).Error?.Code);

        Task<PlanResult> RunPlanAsync(params KeySteps[] steps) =>
            _kv.Service<TransactionRunner>().RunAsync(new([.. steps]) { Timeout = TimeSpan.FromSeconds(60) });
    }

    private static async Task<List<KeyspaceStep>> StepsAsync(Func<long, ValueTask<KeyspaceStep>> run)
    {
        List<KeyspaceStep> steps = [await run(0)];
        while (steps[^1].Next != 0) steps.Add(await run(steps[^1].Next));
        Assert.Null(steps[^1].Error);
        return steps;
    }
}

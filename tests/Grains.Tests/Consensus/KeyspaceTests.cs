using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Replication;
using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Services.PubSub;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Consensus;

public sealed class KeyspaceTests(LinearizableCluster cluster) : IClassFixture<LinearizableCluster>, IDisposable
{
    private static readonly string[] Nodes = ["Silo_0", "Silo_1", "Silo_2"];

    private KvTestCluster _kv = cluster.Kv;

    public void Dispose() => cluster.Refuses = null;

    [Fact]
    public async Task Nodes_that_race_to_create_a_database_all_succeed()
    {
        var bucket = cluster.NewName();
        Assert.All(await Task.WhenAll(Nodes.Select(node => At(node).CreateAsync(bucket).AsTask())), Assert.Null);
        Assert.Equal(BucketLookup.Linearizable, (await _kv.Coordinator.GetBucketAsync(bucket, default)).Properties);
    }

    [Theory]
    [InlineData(Consistency.Linearizable, null)]
    [InlineData(Consistency.Strong, KvErrorCode.BucketInUse)]
    public async Task A_bucket_keeps_the_properties_that_it_was_given(Consistency consistency, KvErrorCode? refusal)
    {
        var (bucket, given) = (cluster.NewName(), BucketLookup.Linearizable with { N = 2, Consistency = consistency });
        await _kv.Coordinator.PutBucketAsync(bucket, given, default);
        Assert.Equal(refusal, (await At().CreateAsync(bucket))?.Code);
        Assert.Equal(given, (await _kv.Coordinator.GetBucketAsync(bucket, default)).Properties);
    }

    [Fact]
    public async Task A_plain_bucket_with_keys_is_neither_taken_nor_flushed()
    {
        var bucket = cluster.NewName();
        await _kv.PutAsync((bucket, "k"), "v");
        Assert.Contains($"'{bucket}' is in use and not linearizable", (await At().CreateAsync(bucket))!.Detail);
        Assert.Empty((await At().FindWritableAsync([bucket])).Names);
        Assert.Equal(KvErrorCode.BucketInUse, (await At().DeleteAsync(bucket, 0)).Error?.Code);
        Assert.Equal(["v"], await _kv.ValuesAsync((bucket, "k")));
    }

    [Fact]
    public async Task A_flush_takes_few_long_keys_in_each_step()
    {
        var bucket = cluster.NewName();
        await AssertHoldsAsync(bucket, await FillAsync(bucket, 200, length: 1_000));
        Assert.All(await StepsAsync(cursor => At().DeleteAsync(bucket, cursor)), static step => Assert.InRange(step.Count, 0, 100));
        await AssertHoldsAsync(bucket, []);
    }

    [Fact]
    public async Task A_read_only_copy_is_scanned_but_not_flushed()
    {
        var (key, _) = await cluster.NewKeyAsync();
        await _kv.PutAsync(key, "v");
        _kv.ServiceOf<ReplicationTable>(Nodes[0]).Learn(new() { Copies = [new BucketCopy(key.Bucket, 1, "g") { LinkId = "link" }] });
        Assert.Equal(KvErrorCode.ReadOnly, (await At().FindWritableAsync([key.Bucket])).Error?.Code);
        Assert.Equal(KvErrorCode.ReadOnly, (await At().DeleteAsync(key.Bucket, 0)).Error?.Code);
        await AssertHoldsAsync(key.Bucket, [key.Key]);
    }

    [Fact]
    public async Task A_replica_that_missed_a_write_and_a_delete_misleads_no_scan()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        await cluster.UntilAllHoldAsync(key, (await _kv.PutAsync(key, "v")).Revision);
        var (other, _) = await _kv.FindKeyAsync(each => each[0] != homes[2], key.Bucket);
        cluster.Refuses = (node, written) => node == homes[2] && written.Bucket == key.Bucket;
        Assert.Null((await _kv.DeleteAsync(key)).Error);
        Assert.Null((await _kv.PutAsync(other, "v")).Error);

        await AssertHoldsAsync(key.Bucket, [other.Key], homes[2]);
    }

    [Fact]
    public async Task A_flush_takes_a_value_that_only_a_silent_replica_shows()
    {
        var (key, homes) = await cluster.NewKeyAsync();
        cluster.Refuses = (node, written) => written == key && node == homes[2];
        Assert.Null((await _kv.PutAsync(key, "v")).Error);
        cluster.Refuses = (node, written) => written == key && node != homes[0];
        Assert.NotEqual(ConsensusStatus.Ok, (await cluster.ProposeAsync(homes[0], key, new(RegisterAction.Delete))).Status);
        cluster.Refuses = null;

        await WithoutVoteAsync(homes[1], () => FlushAsync(key.Bucket));

        await WithoutVoteAsync(homes[0], async () => Assert.Empty(await _kv.ValuesAsync(key)));
    }

    [Fact]
    public async Task A_dropped_database_is_empty_at_once_and_takes_new_keys()
    {
        var bucket = cluster.NewName();
        await FillAsync(bucket, 100);
        Assert.Null((await _kv.Cluster.StartDeletionAsync(bucket, DeletionScope.Bucket, null)).Error);
        await AssertHoldsAsync(bucket, []);
        await AssertHoldsAsync(bucket, await FillAsync(bucket, 3));
    }

    [Fact]
    public async Task A_broadcast_that_arrives_after_its_successor_is_dropped()
    {
        var (broadcast, received) = (_kv.Service<Broadcast>(), new List<byte>());
        broadcast.Listen(command =>
        {
            received.Add(command[0][0]);
            return Task.FromResult(BroadcastDone.Nothing);
        });
        foreach (var (number, generation, losses) in new (byte, int, long)[] { (1, 7, 0), (3, 7, 1), (2, 7, 0), (4, 7, 1), (5, 8, 0) })
            await broadcast.ServeAsync(new BroadcastCall(ByteStrings.Of([[number]]), new("other", generation), losses));
        Assert.Equal([1, 3, 4, 5], received);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Flushes_are_exact_while_clocks_jump()
    {
        var clocks = Nodes.ToDictionary(static node => node, static _ => new ShiftedTime());
        await using var own = _kv = await KvTestCluster.StartAsync(
            3, configureSilo: (node, silo) => silo.Services.AddSingleton<TimeProvider>(clocks[node]));
        var random = new Random(1);
        for (var round = 0; round < 30; round++)
        {
            await AssertHoldsAsync("db", await FillAsync("db", 10));
            foreach (var clock in clocks.Values) clock.Shift = TimeSpan.FromSeconds(random.Next(-3_600, 3_600));
            await FlushAsync("db");
            await AssertHoldsAsync("db", []);
            for (var i = 0; i < 10; i++) Assert.Empty(await _kv.ValuesAsync(("db", $"k{i}")));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Part", "slow")]
    public async Task A_database_of_a_small_cluster_gains_replicas_as_the_cluster_grows(int nodes)
    {
        await using var own = _kv = await KvTestCluster.StartAsync(
            nodes, static options => options with { Ring = new() { KeyRanges = 8 } });
        _kv.EntersByNode = Nodes[0];
        var keys = await FillAsync("db", 50);
        var changed = await _kv.Coordinator.PutBucketAsync("db", BucketLookup.Linearizable with { N = nodes, Changes = true }, default);
        Assert.Equal(BucketLookup.Linearizable with { Changes = true }, changed.Properties);

        var joining = Enumerable.Range(nodes, 4 - nodes).Select(static i => $"Silo_{i}").ToList();
        foreach (var node in joining) await _kv.RestartAsync(node);
        var growth = _kv.CarryOutAsync([.. joining.Select(static node => new RingChange(RingChangeKind.Join, node))]);
        do await AssertHoldsAsync("db", keys);
        while (!await Waits.EndsWithinAsync(growth, TimeSpan.FromMilliseconds(20), TimeProvider.System));
        await growth;
        _kv.EntersByNode = Nodes[2];
        await _kv.KillAsync(Nodes[0]);

        await AssertHoldsAsync("db", keys, Nodes[2]);
        foreach (var key in keys) Assert.Equal(["v"], await _kv.ValuesAsync(("db", key)));
    }

    private IKeyspaceGrain At(string node = "Silo_0") => _kv.ServiceOf<IGrainFactory>(node).GetGrain<IKeyspaceGrain>(0);

    private async Task<string[]> FillAsync(string bucket, int count, int length = 0)
    {
        Assert.Null(await At().CreateAsync(bucket));
        var keys = Enumerable.Range(0, count).Select(i => $"k{i}".PadRight(length, 'x')).ToArray();
        Assert.All(await Task.WhenAll(keys.Select(key => _kv.PutAsync((bucket, key), "v"))), static put => Assert.Null(put.Error));
        return keys;
    }

    private async Task FlushAsync(string bucket) => await StepsAsync(cursor => At().DeleteAsync(bucket, cursor));

    private async Task AssertHoldsAsync(string bucket, string[] keys, string node = "Silo_0")
    {
        Assert.Equal(keys.Length, (await StepsAsync(cursor => At(node).CountAsync(bucket, cursor))).Sum(static step => step.Count));
        var pages = await StepsAsync(cursor => At(node).ScanAsync(bucket, cursor, 7));
        Assert.Equal(keys.Order(), pages.SelectMany(static page => page.Names).Order());
    }

    private static async Task<List<KeyspaceStep>> StepsAsync(Func<long, ValueTask<KeyspaceStep>> run)
    {
        List<KeyspaceStep> steps = [await run(0)];
        while (steps[^1].Next != 0) steps.Add(await run(steps[^1].Next));
        Assert.Null(steps[^1].Error);
        return steps;
    }

    private async Task WithoutVoteAsync(string node, Func<Task> run)
    {
        var completeness = _kv.ServiceOf<RangeCompleteness>(node);
        completeness.IsRemembered = false;
        try
        {
            await run();
        }
        finally
        {
            completeness.IsRemembered = true;
        }
    }
}

using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.DataTypes;
using OrleansKv.Hosting;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

public sealed class FullNodeTests(FullNodeTests.Nodes nodes) : IClassFixture<FullNodeTests.Nodes>, IDisposable
{
    private const long Full = 700;
    private const long Exhausted = 800;
    private static readonly QuorumSize All = new(QuorumKind.All, 0);
    private static readonly BucketProperties Plain = new CoordinationOptions().DefaultBucket with { W = All };

    private readonly KvTestCluster _kv = nodes.Kv;

    public void Dispose() => Use(0, 0, 0);

    [Theory]
    [InlineData(ConflictPolicy.Siblings, Consistency.Eventual)]
    [InlineData(ConflictPolicy.LastWriteWins, Consistency.Eventual)]
    [InlineData(ConflictPolicy.LastWriteWins, Consistency.Strong)]
    [InlineData(ConflictPolicy.LastWriteWins, Consistency.Linearizable)]
    public async Task Full_nodes_refuse_new_keys_and_go_on_with_the_others(ConflictPolicy conflict, Consistency consistency)
    {
        var bucket = consistency == Consistency.Linearizable ? BucketLookup.Linearizable : Plain with { Conflict = conflict };
        var (old, added) = await CreateAsync($"{conflict}-{consistency}", bucket with { Consistency = consistency });
        Assert.Null((await _kv.PutAsync(old, "1")).Error);
        Use(Full, Full, Full);

        AssertRefused((await _kv.PutAsync(added, "1")).Error);
        AssertRefused((await _kv.PutAsync(added, "1", precondition: new(MustBeAbsent: true, []))).Error);
        Assert.Empty(await _kv.ValuesAsync(added));
        Use(Exhausted, Exhausted, Exhausted);
        Assert.Null((await _kv.PutAsync(old, "2", (await _kv.GetAsync(old)).Context)).Error);
        Assert.Equal(["2"], await _kv.ValuesAsync(old));
        Assert.Null((await _kv.DeleteAsync(old)).Error);
        Assert.Empty(await _kv.ValuesAsync(old));

        Use(0, 0, 0);
        Assert.Null((await _kv.PutAsync(added, "1")).Error);
    }

    [Fact]
    public async Task Full_nodes_refuse_only_the_Redis_commands_that_would_create_a_key()
    {
        var (old, added) = await CreateAsync("commands", BucketLookup.Linearizable);
        Assert.Null(await RunAsync(old, "INCR old"));
        Use(Full, Full, Full);

        var refusal = await RunAsync(added, "INCR added");
        AssertRefused(refusal);
        Assert.Equal(FailureOutcome.NotDone, refusal!.Outcome);
        Assert.Null(await RunAsync(added, "SET added 1 XX"));
        Assert.Null(await RunAsync(old, "INCR old"));

        async Task<RequestError?> RunAsync(ObjectKey key, string line) =>
            (await _kv.ServiceOf<ICommandRunner>("Silo_0").RunAsync(key, LinearizableKeyTests.Batch(line), default)).Error;
    }

    [Fact]
    public async Task Full_nodes_count_on_and_remove_elements_but_add_none()
    {
        var (counter, added) = await CreateAsync("counters", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Counter });
        var (set, _) = await CreateAsync("sets", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set });
        Assert.Null(await UpdateAsync(counter, DataOperation.Increment(1)));
        Assert.Null(await UpdateAsync(set, DataOperation.ChangeSet(["a"], [])));
        Use(Full, Full, Full);

        AssertRefused(await UpdateAsync(added, DataOperation.Increment(1)));
        AssertRefused(await UpdateAsync(set, DataOperation.ChangeSet(["b"], [])));
        Assert.Null(await UpdateAsync(set, DataOperation.ChangeSet([], ["a", "b"])));
        // Enough ids to need further cells.
        for (var i = 0; i < 150; i++) Assert.Null(await UpdateAsync(counter, DataOperation.Increment(1), $"{i}"));

        async Task<RequestError?> UpdateAsync(ObjectKey key, DataOperation operation, string? id = null) =>
            (await _kv.Grains.GetGrain<IDataGrain>(0).UpdateAsync(new(key, operation, id), default)).Error;
    }

    [Fact]
    public async Task One_full_replica_fails_only_the_writes_that_need_it_and_takes_deletes_of_keys_it_lacks()
    {
        Use(Full, 0, 0);
        var (key, _) = await _kv.FindKeyAsync(static homes => homes[0] != "Silo_0");
        var refused = await _kv.PutAsync(key, "1", precondition: new(MustBeAbsent: true, []), w: All);

        AssertRefused(refused.Error);
        Assert.Equal(2, refused.Error!.Got);
        Assert.Null((await _kv.PutAsync(new("b", "other"), "1")).Error);
        Assert.Null((await _kv.DeleteAsync(key, w: All)).Error);
    }

    [Fact]
    public async Task Buckets_can_be_configured_without_any_memory_left()
    {
        Use(Exhausted, Exhausted, Exhausted);

        await CreateAsync("late", BucketLookup.Linearizable);
    }

    [Fact]
    public async Task A_full_heap_neither_refuses_nor_delays_keys_that_go_to_the_disk()
    {
        var data = Directory.CreateTempSubdirectory("kv-full-");
        try
        {
            await using var kv = await KvTestCluster.StartAsync(
                3, static options => options with { Ring = KvTestCluster.SmallRing },
                configureSilo: (node, silo) => silo.UseLogStore(Path.Combine(data.FullName, node))
                    .Services.AddSingleton<IHeap>(new FakeHeap { LiveBytes = Exhausted }));
            var memory = kv.ServiceOf<NodeMemory>("Silo_0");
            memory.Check();
            memory.Created(new("b", "short-lived"), ValueChecksum.Create([], null, 1));

            Assert.Equal(TimeSpan.Zero, memory.PauseBefore(long.MaxValue));
            Assert.False(memory.IsNearlyFull);
            Assert.Null((await kv.PutAsync(new("b", "new"), "1", w: All)).Error);
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static void AssertRefused(RequestError? error)
    {
        Assert.Equal(KvErrorCode.StoreFull, error?.Code);
        Assert.Contains("no memory left for new keys", error!.Detail, StringComparison.Ordinal);
    }

    private async Task<(ObjectKey Old, ObjectKey Added)> CreateAsync(string bucket, BucketProperties properties)
    {
        Assert.Null((await _kv.Coordinator.PutBucketAsync(bucket, properties, default)).Error);
        return (new(bucket, "old"), new(bucket, "added"));
    }

    private void Use(params long[] bytes)
    {
        foreach (var (node, used) in bytes.Index())
        {
            ((FakeHeap)_kv.ServiceOf<IHeap>($"Silo_{node}")).LiveBytes = used;
            _kv.ServiceOf<NodeMemory>($"Silo_{node}").Check();
        }
    }

    public sealed class Nodes : IAsyncLifetime
    {
        internal KvTestCluster Kv { get; private set; } = null!;

        public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
            3, static options => options with { Ring = KvTestCluster.SmallRing },
            configureSilo: static (_, silo) => silo.Services.AddSingleton<IHeap, FakeHeap>());

        public async Task DisposeAsync() => await Kv.DisposeAsync();
    }
}

using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Hosting;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Usage;

/// <summary>What a bucket at its quota, and disks at their reserve, refuse and allow.</summary>
public sealed class SpaceLimitTests(SpaceLimitTests.Nodes nodes) : IClassFixture<SpaceLimitTests.Nodes>, IAsyncLifetime
{
    private const long Reserve = 16 << 20, Full = Reserve - 1, Exhausted = (Reserve / 2) - 1;
    private static readonly BucketProperties Plain = new CoordinationOptions().DefaultBucket with { W = 3 };

    private readonly KvTestCluster _kv = nodes.Kv;
    private readonly string _bucket = $"b{Guid.NewGuid():N}";

    private ObjectKey Old => new(_bucket, "old");

    private ObjectKey Added => new(_bucket, "added");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LeaveFreeAsync(null, null, null);

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task Puts_are_refused_and_change_nothing_while_reads_and_deletes_go_on(bool isQuota, bool isLinearizable)
    {
        await SetAsync(isLinearizable ? BucketLookup.Linearizable : Plain);
        ObjectKey other = new(_bucket, "other");
        foreach (var key in new[] { Old, other }) Assert.Null((await _kv.PutAsync(key, "1")).Error);
        await FillAsync(isQuota);

        AssertRefused(isQuota, (await _kv.PutAsync(Added, "2")).Error);
        AssertRefused(isQuota, (await _kv.PutAsync(Old, "2")).Error);
        var bulk = await _kv.Grains.GetGrain<IBulkGrain>(0).PutManyAsync(new(_bucket, [new(Added.Key, [2])]), default);
        AssertRefused(isQuota, Assert.Single(bulk.Results).Error);
        Assert.Empty(await _kv.ValuesAsync(Added));
        Assert.Equal(["1"], await _kv.ValuesAsync(Old));

        if (!isQuota) await LeaveFreeAsync(Exhausted, Exhausted, Exhausted);
        Assert.Null((await _kv.DeleteAsync(Old)).Error);
        Assert.Null((await _kv.Cluster.StartDeletionAsync(_bucket, DeletionScope.Keys, null)).Error);
        await Eventually.TrueAsync(
            async () => (await _kv.Cluster.GetUsageAsync(_bucket)).Buckets is [{ Keys: 0, Bytes: 0, Partial: false }], "it is empty");
        await LeaveFreeAsync(null, null, null);
        await Eventually.TrueAsync(async () => (await _kv.PutAsync(Added, "2")).Error is null, "writes resume");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_the_Redis_commands_that_may_grow_a_value_are_refused(bool isQuota)
    {
        await SetAsync(BucketLookup.Linearizable);
        Assert.Null(await RunAsync("RPUSH old a b"));
        await FillAsync(isQuota);

        var refusal = await RunAsync("RPUSH old c");
        AssertRefused(isQuota, refusal);
        Assert.Equal(FailureOutcome.NotDone, refusal!.Outcome);
        AssertRefused(isQuota, await UpdateAsync(Added, DataOperation.Increment(1)));
        foreach (var line in new[] { "LLEN old", "LPOP old", "EXPIRE old 100", "DEL old" }) Assert.Null(await RunAsync(line));

        async Task<RequestError?> RunAsync(string line) =>
            (await _kv.ServiceOf<ICommandRunner>("Silo_0").RunAsync(Old, LinearizableKeyTests.Batch(line), default)).Error;
    }

    [Theory]
    [InlineData(true, DataType.Set)]
    [InlineData(true, DataType.Counter)]
    [InlineData(false, DataType.Set)]
    [InlineData(false, DataType.Counter)]
    public async Task Values_of_data_types_can_only_shrink(bool isQuota, DataType type)
    {
        await SetAsync(Plain with { Conflict = ConflictPolicy.Merge, Type = type });
        Assert.Null(await UpdateAsync(Old, Grow("a", "b")));
        var before = await _kv.ValuesAsync(Old);
        await FillAsync(isQuota);

        AssertRefused(isQuota, await UpdateAsync(Old, Grow("c")));
        if (type == DataType.Set && isQuota) AssertRefused(isQuota, await UpdateAsync(Old, DataOperation.ChangeSet(["c"], ["a"])));
        Assert.Equal(before, await _kv.ValuesAsync(Old));
        if (type == DataType.Set) Assert.Null(await UpdateAsync(Old, DataOperation.ChangeSet([], ["a"])));
        Assert.Equal(1, (await _kv.Cluster.GetUsageAsync(_bucket)).Buckets[0].Keys);
        Assert.Null((await _kv.DeleteAsync(Old)).Error);
        Assert.True((await _kv.Cluster.GetUsageAsync(_bucket)).Buckets is [{ Keys: 0, Bytes: 0 }]);

        DataOperation Grow(params string[] all) =>
            type == DataType.Set ? DataOperation.ChangeSet([.. all], []) : DataOperation.Increment(1);
    }

    [Fact]
    public async Task Repair_ignores_the_quota_and_may_use_half_of_the_reserve()
    {
        await SetAsync(Plain with { QuotaBytes = 1 });
        Assert.Null((await _kv.PutAsync(Old, "1")).Error);
        var ring = _kv.Service<CurrentRing>().Snapshot;
        var range = KeySpace.RangeOf(_bucket, Added.Key, ring.KeyRanges);
        var merge = new MergeCommand(Added, LogStores.SetOf("2"), ConflictPolicy.Siblings, ring.VersionOf(range));
        await LeaveFreeAsync(Exhausted, Exhausted + 1, null);

        Assert.Equal(WriteStatus.StoreFull, await _kv.Grains.Replica<IKeyRangeGrain>(range, "Silo_0").MergeAsync(merge));
        Assert.Equal(WriteStatus.Stored, await _kv.Grains.Replica<IKeyRangeGrain>(range, "Silo_1").MergeAsync(merge));
    }

    [Theory]
    [InlineData(Full, false)]
    [InlineData(Full, true)]
    [InlineData(Exhausted, true)]
    public async Task One_full_disk_fails_no_request(long free, bool isLinearizable)
    {
        await SetAsync(isLinearizable ? BucketLookup.Linearizable : Plain with { W = 2, Conflict = ConflictPolicy.LastWriteWins });
        var (key, _) = await _kv.FindKeyAsync(static homes => homes[0] == "Silo_0", _bucket);
        await LeaveFreeAsync(free, null, null);

        for (var i = 0; i < 10; i++)
        {
            Assert.Null((await _kv.PutAsync(key, $"{i}")).Error);
            Assert.Equal([$"{i}"], await _kv.ValuesAsync(key));
        }
    }

    private static void AssertRefused(bool isQuota, RequestError? error)
    {
        Assert.Equal((KvErrorCode.StoreFull, isQuota), (error?.Code, error?.IsOverQuota));
        Assert.Contains(isQuota ? "its quota is 1." : "no disk space", error!.Detail);
    }

    private async Task<RequestError?> UpdateAsync(ObjectKey key, DataOperation operation) =>
        (await _kv.Grains.GetGrain<IDataGrain>(0).UpdateAsync(new(key, operation, null), default)).Error;

    private async Task SetAsync(BucketProperties properties) =>
        Assert.Null((await _kv.Coordinator.PutBucketAsync(_bucket, properties, default)).Error);

    private async Task FillAsync(bool isQuota)
    {
        await Eventually.TrueAsync(async () => (await _kv.Cluster.GetUsageAsync(_bucket)).Buckets[0].Keys > 0, "the keys are counted");
        if (isQuota) await SetAsync((await _kv.Coordinator.GetBucketAsync(_bucket, default)).Properties! with { QuotaBytes = 1 });
        else await LeaveFreeAsync(Full, Full, Full);
    }

    private async Task LeaveFreeAsync(params long?[] bytes)
    {
        foreach (var (node, free) in bytes.Index())
        {
            nodes.Disks[$"Silo_{node}"].Reported = free;
            await _kv.ServiceOf<INodeStore>($"Silo_{node}").Disk!.CheckAsync();
        }
    }

    public sealed class Nodes : IAsyncLifetime
    {
        internal ConcurrentDictionary<string, SmallDisk> Disks { get; } = new();

        internal KvTestCluster Kv { get; private set; } = null!;

        public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
            3, static options => options with { Ring = KvTestCluster.SmallRing },
            configureSilo: (node, silo) => silo.UseLogStore(
                Disks[node] = new SmallDisk(4 * Reserve), new() { MaintenanceInterval = TimeSpan.FromHours(1) }));

        public async Task DisposeAsync() => await Kv.DisposeAsync();
    }
}

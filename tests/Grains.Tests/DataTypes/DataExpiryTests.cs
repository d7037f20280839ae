using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Membership;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.DataTypes;

/// <summary>Expiry of data types on three real silos, whose clock the tests move.</summary>
public sealed class DataExpiryTests(DataExpiryTests.Nodes nodes) : IClassFixture<DataExpiryTests.Nodes>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly DataOperation One = DataOperation.Increment(1);

    private KvTestCluster _kv = nodes.Kv;

    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    [Trait("Part", "long")]
    public async Task Steady_increments_do_not_prolong_a_window_and_the_next_starts_from_zero(int burst)
    {
        var key = await KeyAsync($"limits-{burst}", DataType.Counter);
        for (var window = 0; window < 2; window++)
        {
            var first = await UpdateAsync(key, One, Hour);
            Assert.Equal(1, first!.Number);
            nodes.Time.Shift += 0.6 * Hour;
            for (var i = 0; i < burst; i++) Assert.Null((await SendAsync(new DataUpdate(key, One) { Ttl = Hour })).Error);
            var last = await UpdateAsync(key, One, ttl: null);
            Assert.Equal((burst + 2, first.ExpiresAt), (last!.Number, last.ExpiresAt));
            Assert.Equal(["key"], await ListAsync(key));
            Assert.Contains((await _kv.LocateAsync(key)).Replicas, static replica => replica.State == ReplicaState.Present);
            nodes.Time.Shift += 0.4 * Hour;
            Assert.Empty(await _kv.ValuesAsync(key));
            Assert.Empty(await ListAsync(key));
        }
    }

    [Fact]
    public async Task A_set_expires_as_a_whole_which_makes_room_and_frees_the_store()
    {
        var key = await KeyAsync("visitors", DataType.Set, Hour);
        await UpdateAsync(key, DataOperation.ChangeSet(["a", "b"], []));
        nodes.Time.Shift += Hour / 2;
        await UpdateAsync(key, DataOperation.ChangeSet(["c"], []));
        Assert.Equal(KvErrorCode.ValueTooLarge, (await SendAsync(new(key, DataOperation.ChangeSet(["d"], [])))).Error?.Code);
        nodes.Time.Shift += Hour / 2;
        Assert.Equal(["0"], KvTestCluster.Texts(await PartAsync(key, new([], IsCount: true))));
        Assert.Equal(["false"], KvTestCluster.Texts(await PartAsync(key, new([], "c"))));
        Assert.Equal<string>(["a", "d"], (await UpdateAsync(key, DataOperation.ChangeSet(["a", "d"], [])))!.Elements);
        nodes.Time.Shift += 26 * Hour;
        await Eventually.TrueAsync(
            async () => (await _kv.LocateAsync(key)).Replicas.All(static replica => replica.State == ReplicaState.Missing),
            "all cells are reaped");
    }

    [Fact]
    public async Task A_delete_ends_the_window_and_what_has_no_expiry_stays()
    {
        var key = await KeyAsync("mixed", DataType.Counter);
        await UpdateAsync(key, One, Hour);
        Assert.Null((await _kv.DeleteAsync(key)).Error);
        Assert.Null((await UpdateAsync(key, DataOperation.Increment(10)))!.ExpiresAt);
        await UpdateAsync(key, One, Hour);
        Assert.Equal(111, (await UpdateAsync(key, DataOperation.Increment(100)))!.Number);
        nodes.Time.Shift += Hour;
        Assert.Equal(["110"], await _kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_field_keeps_its_type_until_the_map_expires()
    {
        var key = await KeyAsync("usage", DataType.Map, Hour);
        await UpdateAsync(key, DataOperation.ChangeMap([new("f", DataOperation.Assign("7"))], []));
        var other = DataOperation.ChangeMap([new("f", One)], []);
        Assert.Equal(KvErrorCode.InvalidArgument, (await SendAsync(new(key, other))).Error?.Code);
        nodes.Time.Shift += Hour;
        await UpdateAsync(key, other);
        Assert.Equal(["1"], KvTestCluster.Texts(await PartAsync(key, new(["f"]))));
    }

    [Fact]
    public async Task A_node_that_is_down_does_not_matter()
    {
        await using var kv = _kv = await KvTestCluster.StartAsync(3);
        kv.EntersByNode = "Silo_0";
        var key = await KeyAsync("b", DataType.Set);
        var add = new DataUpdate(key, DataOperation.ChangeSet(["a"], []), W: 2) { Ttl = Hour };
        await kv.KillAsync("Silo_2");
        Assert.Null((await SendAsync(add)).Error);
    }

    private async Task<RequestError?> PutBucketAsync(string name, DataType type, TimeSpan? ttl)
    {
        var bucket = new BucketProperties(3, 2, 3, ConflictPolicy.Merge, Consistency.Eventual, ttl) { Type = type };
        return (await _kv.Coordinator.PutBucketAsync(name, bucket, CancellationToken.None)).Error;
    }

    private async Task<ObjectKey> KeyAsync(string bucket, DataType type, TimeSpan? ttl = null)
    {
        Assert.Null(await PutBucketAsync(bucket, type, ttl));
        return (bucket, "key");
    }

    private ValueTask<DataResult> SendAsync(DataUpdate update) =>
        _kv.Grains.GetGrain<IDataGrain>(0).SendAsync(update, CancellationToken.None);

    private async Task<DataValue?> UpdateAsync(ObjectKey key, DataOperation operation, TimeSpan? ttl = null)
    {
        var result = await SendAsync(new DataUpdate(key, operation, WithValue: true) { Ttl = ttl });
        Assert.Null(result.Error);
        return result.Value;
    }

    private ValueTask<GetResult> PartAsync(ObjectKey key, DataPart part) =>
        _kv.Grains.GetGrain<IDataGrain>(0).ReadPartAsync(new GetRequest(key, null, null), part, CancellationToken.None);

    private async Task<string[]> ListAsync(ObjectKey key)
    {
        var page = await _kv.Grains.GetGrain<IListingGrain>(0).ListKeysAsync(new KeyListRequest(key.Bucket), CancellationToken.None);
        Assert.Equal((null, null), (page.Error, page.Next));
        return [.. page.Names];
    }

    public sealed class Nodes : IAsyncLifetime
    {
        internal ShiftedTime Time { get; } = new();

        internal KvTestCluster Kv { get; private set; } = null!;

        public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
            3,
            static options => options with
            {
                Ring = KvTestCluster.SmallRing,
                DataTypes = new DataTypeOptions { MaxElements = 3 },
                Reaping = options.Reaping with { Interval = TimeSpan.FromMilliseconds(200), ConfirmedFor = TimeSpan.FromSeconds(1) },
            },
            configureSilo: (_, silo) => silo.Services.AddSingleton<TimeProvider>(Time));

        public async Task DisposeAsync() => await Kv.DisposeAsync();
    }
}

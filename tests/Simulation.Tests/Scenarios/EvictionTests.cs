using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Replicas;
using OrleansKv.Storage.Index;
using OrleansKv.Transactions;
using OrleansKv.Usage;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The bucket "b" evicts, and has room for about 90 values.</summary>
public sealed class EvictionTests
{
    private const int Quota = 100_000;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    public static TheoryData<string> Kinds => ["siblings", "lww", "linearizable"];

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(Kinds))]
    public Task The_keys_that_expire_soonest_go_and_their_space_returns_in_minutes(string kind) => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("b", Evicting(kind));
        Write(kv, "lasting", 30, null);
        Write(kv, "long", 30, 2 * Hour);
        Write(kv, "short", 500, Hour);
        kv.Pass(2);

        Assert.InRange(Usage(kv).Bytes, 0.9 * Quota, Quota);
        Assert.Equal((30, 30), (Found(kv, "lasting", 30).Count, Found(kv, "long", 30).Count));
        var kept = Found(kv, "short", 500);
        Assert.InRange(kept.Min(), 450, 499);
        Assert.Equal(500 - kept.Count, kv.Nodes.Sum(static node => node.Service<IEvictionFigures>().EvictedKeys));
        kv.Pass(300);
        Assert.Equal(3 * (60 + kept.Count), StoredKeys(kv));
    });

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(Kinds))]
    public Task A_node_that_was_dead_brings_no_evicted_value_back(string kind) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting(kind));
        Write(kv, "old", 60, Hour);
        kv.Nodes[2].Kill();
        kv.Pass(10);
        Write(kv, "new", 900, Hour, nodes: 2);
        kv.Pass(200);
        Assert.InRange(Usage(kv).Bytes, 0.9 * Quota, Quota);

        kv.Run(kv.Nodes[2].StartAsync);
        Assert.Empty(Found(kv, "old", 60, at: 2));
        kv.Pass(400);
        Assert.Empty(Found(kv, "old", 60, at: 2));
        Assert.Equal(3 * Usage(kv).Keys, StoredKeys(kv));
    });

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task Expired_keys_that_cannot_be_reaped_make_room_before_live_ones(string kind) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting(kind));
        kv.Nodes[2].Kill();
        kv.Pass(10);
        Write(kv, "brief", 70, TimeSpan.FromSeconds(1), nodes: 2);
        kv.Pass(5);
        Write(kv, "live", 70, Hour, nodes: 2);
        kv.Pass(2);

        Assert.Equal(70, Found(kv, "live", 70).Count);
        Assert.Equal(0, kv.Nodes.Take(2).Sum(static node => node.Service<IEvictionFigures>().EvictedKeys));
    });

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task A_key_that_is_written_again_after_it_was_chosen_stays(string kind) => Scenario.RunAsync(1, kv =>
    {
        kv.MakeBucket("b", Evicting(kind));
        Write(kv, "k", 3, Hour);
        var grain = kv.Nodes[0].Service<IGrainFactory>().GetGrain<IEvictionGrain>("n0");
        var offer = kv.At(0, _ => grain.OfferAsync("b", [.. Enumerable.Range(0, 32)], Quota));
        kv.Write(0, Put("k0", null));
        kv.Write(0, Put("k1", 2 * Hour));

        Assert.Equal(offer.Keys.Single(static key => key.Key == "k2").Bytes, kv.At(0, _ => grain.EvictAsync("b", offer.Keys)));
        Assert.Equal([0, 1], Found(kv, "k", 3));
    });

    [Fact]
    public Task A_value_beside_a_tombstone_is_evicted_too() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting("siblings"));
        Write(kv, "k", 200, Hour);
        for (var i = 0; i < 200; i++) kv.At(0, node => node.Coordinator.DeleteAsync(new(("b", $"k{i}"), null, null, 3, null), default));
        Write(kv, "k", 200, Hour);
    });

    [Fact]
    public Task Writes_of_a_quarter_of_the_quota_at_all_nodes_get_their_room_first() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting("lww"));
        var writes = Task.WhenAll(kv.Nodes.Select(node => node.Process!.Run(async () =>
        {
            var put = Put(node.Name, Hour) with { Value = [.. new byte[Quota / 4]] };
            for (var i = 0; i < 20; i++)
                Assert.Null((await node.Coordinator.PutAsync(put with { Key = ("b", $"{node.Name}-{i}") }, default)).Error);
        })));

        while (!writes.IsCompleted) Assert.InRange(Usage(kv).Bytes, 0, 1.2 * Quota);
        kv.Run(() => writes);
    });

    [Fact]
    public Task A_bucket_that_is_full_of_lasting_keys_refuses_until_some_go() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting("lww"));
        var errors = Enumerable.Range(0, 150).Select(i => TryPut(Put($"k{i}", null), i % 3)).OfType<RequestError>().ToList();
        Assert.InRange(Usage(kv).Bytes, Quota, 1.2 * Quota);
        Assert.All(errors, static error => Assert.True(error.IsOverQuota && error.Detail.Contains("evicts only keys that expire")));

        for (var i = 0; i < 30; i++) kv.At(0, node => node.Coordinator.DeleteAsync(new(("b", $"k{i}"), null, null, 3, null), default));
        Assert.Null(TryPut(Put("more", null), 1));

        RequestError? TryPut(PutRequest put, int at) => kv.At(at, node => node.Coordinator.PutAsync(put, default)).Error;
    });

    [Fact]
    public Task One_write_brings_a_bucket_down_to_a_lowered_quota_past_the_keys_of_other_buckets() => Scenario.RunAsync(1, kv =>
    {
        for (var i = 0; i < 2_000; i++) kv.Write(0, Scenario.Put("other", i) with { Ttl = Hour });
        kv.MakeBucket("b", Evicting("lww") with { QuotaBytes = 100 * Quota });
        Write(kv, "k", 2_000, 2 * Hour);
        kv.MakeBucket("b", Evicting("lww"));

        kv.Write(0, Put("more", 2 * Hour));
        kv.Pass(10);

        Assert.InRange(Usage(kv).Bytes, 0.9 * Quota, Quota);
        Assert.Equal(2_000, Usage(kv, "other").Keys);
    });

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task A_slow_write_of_more_than_half_the_quota_does_not_evict_its_own_value(string kind) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting(kind) with { QuotaBytes = 1_800 });
        foreach (var node in Enumerable.Range(0, 3))
            kv.LinksAround(other => other == node).ForEach(static link => link.ExtraDelay = TimeSpan.FromMilliseconds(20));

        for (var i = 0; i < 6; i++)
        {
            kv.Write(i % 3, Put($"k{i}", Hour));
            kv.Pass(3);
            Assert.Equal([i], Found(kv, "k", 6));
        }
    });

    [Theory]
    [InlineData(null)]
    [InlineData("once")]
    public Task A_transaction_that_is_settled_after_its_answer_is_counted_and_makes_room(string? id) => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Evicting("linearizable"));
        for (var i = 0; Usage(kv).Bytes < Quota - 1_500; i++) kv.Write(0, Put($"k{i}", Hour));
        foreach (var node in kv.Nodes) node.Disk.Slowness = TimeSpan.FromMilliseconds(40);
        var put = new TransactionOperation(TransactionAction.Put, ("b", "x")) { Value = [.. new byte[1_200]], Ttl = 2 * Hour };
        var request = new TransactionRequest([put, put with { Key = ("b", "y") }]) { IdempotencyKey = id };

        var grain = kv.Nodes[0].Service<IGrainFactory>().GetGrain<ITransactionGrain>(0);
        Assert.Null(kv.At(0, _ => grain.TransactAsync(request, default)).Error);
        kv.Pass(5);

        Assert.InRange(Usage(kv).Bytes, 0.9 * Quota, Quota);
    });

    private static BucketProperties Evicting(string kind) => (kind == "linearizable" ? BucketLookup.Linearizable : Scenario.Plain) with
    {
        Conflict = kind == "siblings" ? ConflictPolicy.Siblings : ConflictPolicy.LastWriteWins,
        QuotaBytes = Quota,
        Evicts = true,
    };

    private static PutRequest Put(string key, TimeSpan? ttl) =>
        new(("b", key), [.. new byte[1000]], null, null, null, null, null, Ttl: ttl);

    /// <summary>Ten at a time, at each node in turn. None is refused, and with all nodes up the bucket stays near its quota.</summary>
    private static void Write(Scenario kv, string prefix, int count, TimeSpan? ttl, int? nodes = null)
    {
        foreach (var (turn, some) in Enumerable.Range(0, count).Chunk(10).Index())
        {
            var results = kv.At<PutResult[]>(turn % (nodes ?? kv.Nodes.Length), node =>
                new(Task.WhenAll(some.Select(i => node.Coordinator.PutAsync(Put($"{prefix}{i}", ttl), default).AsTask()))));
            Assert.All(results, static result => Assert.Null(result.Error));
            if (nodes is null && Usage(kv) is var usage) Assert.InRange(usage.Bytes, 0, 1.2 * usage.Quota!.Value);
        }
    }

    private static List<int> Found(Scenario kv, string prefix, int count, int at = 0) =>
    [
        .. Enumerable.Range(0, count).Where(i =>
        {
            var read = kv.At(at, node => node.Coordinator.GetAsync(new(new ObjectKey("b", $"{prefix}{i}"), null, null), default));
            Assert.Null(read.Error);
            return !read.Siblings.IsEmpty;
        }),
    ];

    private static BucketUsage Usage(Scenario kv, string bucket = "b") =>
        kv.At(0, node => node.Service<IGrainFactory>().GetGrain<IUsageGrain>(0).GetAsync(bucket)).Buckets.Single();

    /// <summary>All copies, with those that wait for reaping.</summary>
    private static long StoredKeys(Scenario kv) =>
        kv.Nodes.SelectMany(static node => node.Service<NodeIndex>().Current.Ranges).Sum(static range => range.TotalsOf("b").Keys);
}

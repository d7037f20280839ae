using OrleansKv.Coordination;
using OrleansKv.Coordination.Usage;
using OrleansKv.Listing;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;
using OrleansKv.Usage;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>Counts and quotas of the bucket "b" under faults.</summary>
public sealed class UsageTests
{
    [Fact]
    public Task Each_live_key_counts_once_while_a_node_is_dead_and_while_it_is_rebuilt() => Scenario.RunAsync(5, kv =>
    {
        for (var i = 0; i < 60; i++) kv.Write(0, Put(i));
        Delete(kv, 0);
        var before = Usage(kv);
        Assert.Equal((59, false), (before.Keys, before.Partial));
        Assert.InRange(before.Bytes, 59 * 1000, 59 * 1150);
        Assert.Equal(before.Bytes, Shares(kv).Sum(static each => each.Bytes));

        kv.Nodes[4].Kill(isHostGone: true);
        Assert.Equal(before, Usage(kv));
        kv.Pass(30);
        for (var i = 60; i < 101; i++) kv.Write(0, Put(i));
        Assert.Equal((100, 100), (Usage(kv).Keys, Shares(kv).Sum(static each => each.Keys)));

        kv.Nodes[4].Wipe();
        kv.Run(kv.Nodes[4].StartAsync);
        for (var second = 0; second < 20; second++, kv.Pass(1)) Assert.Equal(100, Usage(kv).Keys);
    });

    [Fact]
    public Task A_partial_count_says_so_and_opens_a_full_bucket_only_after_a_minute() => Scenario.RunAsync(3, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { N = 1 });
        for (var i = 0; i < 60; i++) kv.Write(0, Scenario.Put("b", i));
        Assert.True(Usage(kv) is { Keys: 60, Partial: false });
        kv.MakeBucket("b", Scenario.Plain with { N = 1, QuotaBytes = Usage(kv).Bytes });
        Assert.True(IsRefused());

        kv.Nodes[2].Kill();
        kv.Pass(50);
        Assert.True(Usage(kv) is { Keys: > 0 and < 60, Partial: true });
        Assert.True(IsRefused());
        kv.Pass(15);
        Assert.False(IsRefused());

        bool IsRefused() => kv.At(0, static node => node.Coordinator.PutAsync(Scenario.Put("b", 60), default)).Error?.IsOverQuota == true;
    });

    [Fact]
    public Task The_count_stays_the_same_through_a_ring_change() => Scenario.RunAsync(3, kv =>
    {
        for (var i = 0; i < 100; i++) kv.Write(0, Put(i));
        var (before, phases) = (Usage(kv), new HashSet<MovePhase>());
        var staged = kv.At(1, static node => node.Plans.StageAsync([new(RingChangeKind.Join, "n3"), new(RingChangeKind.Leave, "n0")]));
        Assert.Null(kv.At(1, node => node.Plans.CommitAsync(staged.Plans[0].Plan.Id)).Refusal);
        for (var i = 0; kv.Nodes[1].Service<CurrentRing>().Snapshot is var ring && ring.Contains("n0"); i++)
        {
            Assert.InRange(i, 0, 100_000);
            phases.UnionWith(Enumerable.Range(0, ring.KeyRanges).Select(range => ring.LayoutOf(range).Phase));
            Assert.Equal(before, Usage(kv, 1 + (i % 3)));
        }

        Assert.Superset(new HashSet<MovePhase> { MovePhase.Filling, MovePhase.Switching, MovePhase.Draining }, phases);
    }, spares: 1);

    [Fact]
    public Task Ten_thousand_buckets_are_counted_in_one_call_and_have_few_series() => Scenario.RunAsync(1, kv =>
    {
        var names = Enumerable.Range(0, ListLimits.MaxPage).Select(static i => $"b{i}").ToList();
        foreach (var name in names) kv.Write(0, Scenario.Put(name, 0));
        kv.Write(0, Scenario.Put("b9999", 1));

        var counted = kv.At(0, _ => GrainOf(kv, 0).GetManyAsync([.. names])).Buckets;
        Assert.Equal((10_000, 10_001), (counted.Length, counted.Sum(static each => each.Keys)));
        Assert.NotNull(kv.At(0, _ => GrainOf(kv, 0).GetManyAsync([.. names, "more"])).Error);
        var shares = Shares(kv);
        Assert.Equal((BucketShares.MaxNamed + 1, "b9999", 10_001), (shares.Count, shares[0].Bucket, shares.Sum(static each => each.Keys)));
    });

    [Fact]
    public Task Writes_pass_one_byte_below_the_quota_and_again_after_a_delete() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Put(0));
        var bytes = Usage(kv).Bytes;
        kv.MakeBucket("b", Scenario.Plain with { QuotaBytes = bytes });
        Assert.False(TryPut(kv, 0, 1));
        Assert.False(kv.Nodes[0].Service<RequestRunner>().WasFull);
        kv.Write(0, Scenario.Put("other", 0));

        kv.MakeBucket("b", Scenario.Plain with { QuotaBytes = bytes + 1 });
        Assert.True(TryPut(kv, 0, 1));
        Assert.False(TryPut(kv, 0, 2));
        Delete(kv, 1);
        kv.Pass(1);
        Assert.True(TryPut(kv, 0, 2));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Writers_at_all_nodes_stop_close_to_the_quota(bool isOneDead) => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("b", Scenario.Plain with { QuotaBytes = 200_000 });
        if (isOneDead) kv.Nodes[4].Kill();
        kv.Pass(30);

        var taken = Enumerable.Range(0, 400).Count(i => TryPut(kv, i % (isOneDead ? 4 : 5), i));

        Assert.Equal(taken, Usage(kv).Keys);
        Assert.InRange(Usage(kv).Bytes, 200_000, 210_000);
    });

    private static PutRequest Put(int key) => new(("b", $"k{key}"), [.. new byte[1000]], null, null, null, 3, null);

    private static bool TryPut(Scenario kv, int at, int key)
    {
        var error = kv.At(at, node => node.Coordinator.PutAsync(Put(key), default)).Error;
        Assert.True(error is null or { IsOverQuota: true, Outcome: FailureOutcome.NotDone }, error?.Detail);
        return error is null;
    }

    private static void Delete(Scenario kv, int key) =>
        Assert.Null(kv.At(0, node => node.Coordinator.DeleteAsync(new(Put(key).Key, null, null, 3, null), default)).Error);

    private static IUsageGrain GrainOf(Scenario kv, int at) => kv.Nodes[at].Service<IGrainFactory>().GetGrain<IUsageGrain>(0);

    private static BucketUsage Usage(Scenario kv, int at = 0) => kv.At(at, _ => GrainOf(kv, at).GetAsync("b")).Buckets.Single();

    private static List<BucketUsage> Shares(Scenario kv) =>
        [.. kv.Nodes.Where(static node => node.IsRunning).SelectMany(static node => node.Service<BucketShares>().Read())];
}

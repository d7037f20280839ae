using OrleansKv.Coordination;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Writes;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Topology.Ring;
using OrleansKv.Transactions;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The N of the bucket "b" rises while it has keys.</summary>
public sealed class RaiseTests
{
    private static readonly BucketProperties Single = Scenario.Plain with { N = 1, Consistency = Consistency.Strong };

    [Theory]
    [InlineData(Consistency.Eventual)]
    [InlineData(Consistency.Strong)]
    [InlineData(Consistency.Linearizable)]
    public Task No_request_fails_during_a_raise_and_any_disk_may_be_lost_after_it(Consistency consistency) => Scenario.RunAsync(4, kv =>
    {
        var keys = Fill(kv, Single with { Consistency = consistency });
        Assert.True(Change(kv, static bucket => bucket with { N = 3 }).Properties is { N: 1, RaisingTo: 3 });
        for (; Read(kv).RaisingTo is not null; keys++, kv.Pass(TimeSpan.FromMilliseconds(20)))
        {
            Assert.InRange(keys, 0, 2_000);
            kv.Write(keys % 4, Scenario.Put("b", keys));
            AssertHas(kv, (keys + 1) % 4, keys);
            AssertHas(kv, (keys + 2) % 4, keys % 40);
        }

        Assert.Equal(3, Read(kv).N);
        kv.Nodes[3].Kill();
        kv.Nodes[3].Wipe();
        for (var key = 0; key < keys; key++) AssertHas(kv, key % 3, key);
    });

    [Fact]
    public Task Reads_during_a_raise_put_no_unchanged_key_into_the_feed() => Scenario.RunAsync(3, kv =>
    {
        var fed = Single with { Consistency = Consistency.Linearizable, Changes = true };
        var keys = Fill(kv, fed);
        // The journals forget which entries they have served.
        var feed = new FeedSteps(kv, fed);
        feed.Restart(0, 1, 2);
        feed.Drain();
        Change(kv, static bucket => bucket with { N = 3 });
        for (var key = 0; Read(kv).RaisingTo is not null; key++) AssertHas(kv, key % 3, key % keys);

        Assert.Empty(feed.Drain());
    });

    [Fact]
    public Task A_raise_waits_for_a_dead_node_and_the_bucket_serves_meanwhile() => Scenario.RunAsync(5, kv =>
    {
        var keys = Fill(kv, Single with { N = 3 });
        kv.Nodes[4].Kill();
        Assert.Null(Change(kv, static bucket => bucket with { N = 4 }).Error);
        kv.Pass(30);
        kv.Write(0, Scenario.Put("b", keys));
        Assert.True(Read(kv) is { N: 3, RaisingTo: 4 });

        new FeedSteps(kv, Read(kv) with { Changes = true }).ChangeRing(RingChangeKind.Remove, 4);

        AwaitRaise(kv, 4);
        for (var key = 0; key <= keys; key++) AssertHas(kv, key % 4, key);
    });

    [Fact]
    public Task A_node_that_dies_during_a_raise_can_be_removed() => Scenario.RunAsync(5, kv =>
    {
        var keys = Fill(kv, Single with { N = 3, Changes = true });
        var feed = new FeedSteps(kv, Read(kv));
        Change(kv, static bucket => bucket with { N = 4 });
        while (kv.Nodes[0].Service<CurrentRing>().Snapshot.State.Raise is null) kv.Pass(TimeSpan.FromMilliseconds(1));
        kv.Nodes[4].Kill();
        kv.Pass(30);

        feed.ChangeRing(RingChangeKind.Remove, 4);

        AwaitRaise(kv, 4);
        for (var key = 0; key < keys; key++) AssertHas(kv, key % 4, key);
    });

    [Fact]
    public Task After_a_raise_replicas_refuse_a_write_that_counts_by_the_old_n() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Single);
        Change(kv, static bucket => bucket with { N = 3 });
        AwaitRaise(kv, 3);
        var stale = new DataTarget(
            Scenario.Put("b", 99).Key, Single, IsSloppy: false, kv.Nodes[0].Service<Peers>().Time.GetUtcNow().AddSeconds(5));

        var outcome = kv.At(0, node => new ValueTask<WriteOutcome>(node.Service<QuorumWriter>().WriteAsync(
            stale with { KindVersion = node.Service<Peers>().Catalog.KindVersionFor("b", 1) },
            new(ValueChecksum.Create([1], null), CausalContext.Empty))));

        Assert.True(outcome is { Error: not null, IsStoredNowhere: true }, $"{outcome}");
    });

    [Fact]
    public Task A_w_that_suffices_only_for_the_old_n_does_not_lose_the_write() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Single);
        var ring = kv.Nodes[0].Service<CurrentRing>();
        var key = Enumerable.Range(40, 40).First(key => ring.Snapshot.LayoutOf(KeySpace.RangeOf("b", $"k{key}", 32)).ReadList[0] == "n0");
        Change(kv, static bucket => bucket with { N = 3 });
        while (ring.Snapshot.State.Ranges.Any(static run => run.Phase != MovePhase.Switching)) kv.Pass(TimeSpan.FromMilliseconds(1));
        var links = kv.LinksAround(static node => node == 0);

        links.ForEach(static link => link.Cut());
        var put = kv.At(0, node => node.Coordinator.PutAsync(Scenario.Put("b", key) with { W = 1 }, default));
        links.ForEach(static link => link.Mend());

        AwaitRaise(kv, 3);
        kv.Nodes[0].Kill();
        if (put.Error is null) AssertHas(kv, 1, key);
    });

    /// <summary>It computes the version from these two fields, and knows nothing of raises.</summary>
    [Theory]
    [InlineData(1, 3)]
    [InlineData(3, 4)]
    public Task After_a_raise_the_last_release_sends_the_kind_version_that_replicas_expect(int from, int to) => Scenario.RunAsync(4, kv =>
    {
        Fill(kv, Single with { N = from });
        var catalog = kv.Nodes[0].Service<Peers>().Catalog;
        var emptiedAt = catalog.EmptiedAt("b");

        Change(kv, bucket => bucket with { N = to });
        AwaitRaise(kv, to);

        Assert.Equal(catalog.KindVersionOf("b"), catalog.Find("b") is { ReservedAt: > 0 } entry ? entry.KindSince : 0);
        // A backup leaves out the keys of a bucket that was emptied after it began.
        Assert.Equal(emptiedAt, catalog.EmptiedAt("b"));
    });

    [Fact]
    public Task During_a_raise_other_properties_can_change_but_not_the_quorums() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Single with { R = 1, W = 1 });
        Assert.Equal(KvErrorCode.InvalidArgument, Change(kv, static bucket => bucket with { N = 3 }).Error?.Code);
        var wanted = Single with { N = 3, R = 2, W = 2, QuotaBytes = 1 << 20 };
        Assert.True(Change(kv, _ => wanted).Properties is { N: 1, W.Count: 1, QuotaBytes: 1 << 20, RaisingTo: 3 });

        Assert.Null(Change(kv, _ => wanted).Error);
        Assert.Null(Change(kv, static bucket => bucket with { Ttl = TimeSpan.FromDays(1) }).Error);
        foreach (var other in new[] { wanted with { N = 2 }, wanted with { W = 3 }, Read(kv) with { R = QuorumSize.Quorum } })
            Assert.Contains("is rising to 3", Change(kv, _ => other).Error?.Detail);

        AwaitRaise(kv, 3);
        Assert.Equal(wanted with { Ttl = TimeSpan.FromDays(1) }, Read(kv));
        Assert.Contains("cannot fall", Change(kv, static _ => Single).Error?.Detail);
    });

    [Fact]
    public Task A_drop_ends_the_raise() => Scenario.RunAsync(3, kv =>
    {
        Fill(kv, Single);
        Change(kv, static bucket => bucket with { N = 2 });
        while (kv.Nodes[0].Service<CurrentRing>().Snapshot.State.Raise is null) kv.Pass(TimeSpan.FromMilliseconds(1));

        Assert.Null(kv.At(0, static node => DeletionWorkload.GrainOf(node).StartAsync("b", DeletionScope.Bucket, null)).Error);

        AwaitRaise(kv, 3);
        Assert.False(kv.Nodes[0].Service<CurrentRing>().Snapshot.IsMoving);
    });

    [Fact]
    public Task A_transaction_that_is_repeated_after_a_raise_runs_once() => Scenario.RunAsync(5, kv =>
    {
        kv.MakeBucket("b", Single with { N = 3, Consistency = Consistency.Linearizable });
        var request = new TransactionRequest([new(TransactionAction.Increment, ("b", "sum")) { Amount = 1 }]) { IdempotencyKey = "once" };
        Assert.Equal(1, Transact());
        Change(kv, static bucket => bucket with { N = 5 });
        AwaitRaise(kv, 5);
        Assert.Equal(1, Transact());

        long? Transact() =>
            kv.At(0, node => node.Coordinator.AsReference<ITransactionGrain>().TransactAsync(request, default)).Results[0].Number;
    });

    [Fact]
    public Task A_feed_does_not_repeat_the_copied_keys_and_goes_on_after_a_lost_disk() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv, FeedSteps.Fed with { N = 1 });
        Assert.Equal(feed.Write(0, 40), feed.Drain());
        Change(kv, static bucket => bucket with { N = 3 });
        AwaitRaise(kv, 3);
        Assert.Empty(feed.Drain());

        var keys = feed.Write(40, 40);
        LoseDisk(kv, feed);

        Assert.Equal(keys, feed.Drain().Distinct());
    });

    [Fact]
    public Task A_cursor_from_before_a_raise_expires_with_the_only_journal_that_had_its_changes() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv, FeedSteps.Fed with { N = 1 });
        feed.Write(0, 40);
        Change(kv, static bucket => bucket with { N = 3 });
        AwaitRaise(kv, 3);

        LoseDisk(kv, feed);

        Assert.Equal(KvErrorCode.CursorExpired, feed.Refusal);
    });

    [Fact]
    public Task A_reader_that_is_behind_during_two_raises_keeps_its_cursor() => Scenario.RunAsync(5, kv =>
    {
        var feed = new FeedSteps(kv, FeedSteps.Fed with { N = 1 });
        var keys = feed.Write(0, 40);
        Change(kv, static bucket => bucket with { N = 3 });
        AwaitRaise(kv, 3);
        var first = feed.Read(new(feed.Since, Limit: 5));
        (_, _, feed.Since, _) = first;
        Change(kv, static bucket => bucket with { N = 5 });
        AwaitRaise(kv, 5);

        Assert.Equal(keys, feed.Drain().Union(first.Changes.Select(static change => change.Key)).Order());
    });

    private static void LoseDisk(Scenario kv, FeedSteps feed)
    {
        kv.Nodes[2].Kill();
        kv.Nodes[2].Wipe();
        feed.Restart(2);
    }

    private static int Fill(Scenario kv, BucketProperties properties)
    {
        kv.MakeBucket("b", properties);
        for (var key = 0; key < 40; key++) kv.Write(0, Scenario.Put("b", key));
        return 40;
    }

    private static BucketProperties Read(Scenario kv) => kv.At(0, static node => node.Coordinator.GetBucketAsync("b", default)).Properties!;

    private static BucketResult Change(Scenario kv, Func<BucketProperties, BucketProperties> change)
    {
        var wanted = change(Read(kv));
        return kv.At(0, node => node.Coordinator.PutBucketAsync("b", wanted, default));
    }

    private static void AwaitRaise(Scenario kv, int n)
    {
        for (var seconds = 0; Read(kv).RaisingTo is not null; seconds++, kv.Pass(1)) Assert.InRange(seconds, 0, 60);
        Assert.Equal(n, Read(kv).N);
    }

    private static void AssertHas(Scenario kv, int at, int key)
    {
        var request = new GetRequest(new ObjectKey("b", $"k{key}"), null, null, Sloppy: false);
        var read = kv.At(at, node => node.Coordinator.GetAsync(request, default));
        Assert.Null(read.Error);
        Assert.Single(read.Siblings);
    }
}

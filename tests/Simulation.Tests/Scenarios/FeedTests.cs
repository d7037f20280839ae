using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Listing;
using OrleansKv.Services.Changes;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>The change feed of a healthy cluster.</summary>
public sealed class FeedTests
{
    /// <summary>A page takes longer than a write, so no watcher ever finds the journals idle.</summary>
    [Fact]
    public Task Watchers_that_begin_at_different_times_share_their_pages_on_a_busy_bucket() => Scenario.RunAsync(3, kv =>
    {
        var (feed, written, isOver) = (new FeedSteps(kv), 0, false);
        kv.LinksAround(static node => node == 1).ForEach(static link => link.ExtraDelay = TimeSpan.FromMilliseconds(20));
        var writing = kv.Nodes[0].Process!.Run(async () =>
        {
            for (; !isOver; await kv.DelayAsync(TimeSpan.FromMilliseconds(4))) _ = feed.BeginWrites(written++, 1);
        });
        List<(HashSet<string> Keys, int From)> watchers = [Watch()];
        kv.Pass(1);
        var ofOne = kv.CountMessages(() => kv.Pass(1), "Fetch");

        for (; watchers.Count < 12; kv.Pass(TimeSpan.FromMilliseconds(29))) watchers.Add(Watch());
        kv.Pass(4);
        Assert.InRange(kv.CountMessages(() => kv.Pass(1), "Fetch"), 1, 1.5 * ofOne);
        isOver = true;
        kv.Run(() => writing);
        kv.Pass(1);
        Assert.All(watchers, each => Assert.Subset(each.Keys, FeedSteps.Keys(each.From, written - each.From).ToHashSet()));

        (HashSet<string>, int) Watch()
        {
            var (keys, since) = (new HashSet<string>(), feed.Read(new(ChangesRequest.Now), at: 1).Next);
            _ = kv.Nodes[1].Process!.Run(async () =>
            {
                for (var (grain, more) = (MirrorWorkload.GrainOf(kv.Nodes[1]), false); since is not null;)
                {
                    // As the .NET client does.
                    var wait = more ? TimeSpan.Zero : ChangesRequest.MaxWait;
                    (_, var changes, since, more) = await grain.ReadAsync("b", new(since, Wait: wait), default);
                    keys.UnionWith(changes.Select(static change => change.Key));
                }
            });
            return (keys, written);
        }
    });

    [Theory]
    [InlineData(Consistency.Eventual)]
    [InlineData(Consistency.Linearizable)]
    public Task Each_write_comes_once_at_any_node_although_clocks_differ(Consistency consistency) => Scenario.RunAsync(5, kv =>
    {
        kv.Nodes[1].Clock.Offset = TimeSpan.FromMilliseconds(300);
        var feed = new FeedSteps(kv, FeedSteps.Fed with { Consistency = consistency });
        Assert.Equal(feed.Write(0, 200), feed.Drain(nodes: 5));
        for (var i = 0; i < 20; i++)
        {
            var watch = feed.Watch(at: i % 5);
            feed.Write(i, 1);
            (_, var changes, feed.Since, _) = kv.At(0, _ => new ValueTask<ChangePage>(watch), within: 200);
            Assert.Equal($"k{i}", Assert.Single(changes).Key);
        }
        Assert.Empty(feed.Drain());
        feed.Since = null;
        Assert.Equal(FeedSteps.Keys(0, 200), feed.Drain(nodes: 5));
    });

    [Fact]
    public Task Now_skips_a_write_that_has_yet_to_reach_its_last_replica() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv, Scenario.Plain with { Changes = true });
        kv.Link(0, 2).ExtraDelay = TimeSpan.FromMilliseconds(500);
        feed.Write(0, 5);
        feed.Since = feed.Read(new(ChangesRequest.Now), at: 1).Next;
        kv.Pass(2);
        Assert.Empty(feed.Drain());
    });

    /// <summary>Without checkups, whose probes follow any request and would be counted too.</summary>
    [Fact]
    public Task Idle_watchers_send_nothing_and_their_cursors_keep_up_with_other_prefixes() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        var first = feed.Watch("idle");
        kv.Pass(1);
        var sent = kv.Link(0, 1).Sent;
        var watches = Enumerable.Range(0, 299).Select(i => feed.Watch($"idle{i}")).ToList();
        kv.Pass(1);
        Assert.Equal(KvErrorCode.Overloaded, feed.Refusal);
        feed.Write(0, 5);
        kv.Pass(5);
        Assert.InRange(kv.Link(0, 1).Sent - sent, 0, 100);
        Assert.DoesNotContain(watches, static watch => watch.IsCompleted);
        var page = kv.At(0, _ => new ValueTask<ChangePage>(first));
        Assert.Equal(KvErrorCode.CursorExpired, feed.Refusal);
        Assert.Null(feed.Read(new(page.Next)).Error);
    }, changes: new() { MaxWatchers = 300, Retention = TimeSpan.FromSeconds(3) }, health: new() { Enabled = false });

    [Fact]
    public Task A_journal_keeps_its_size_and_a_cursor_that_falls_behind_expires() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        var old = feed.Since;
        for (var i = 0; i < 5; i++)
        {
            var keys = feed.Write(100 * i, 100);
            kv.Pass(1);
            Assert.Equal(keys, feed.Drain(limit: 100));
        }
        Assert.Equal(KvErrorCode.CursorExpired, feed.Read(new(old)).Error?.Code);
        Assert.Equal(2, PagesOn(kv));
        kv.MakeBucket("b", Scenario.Plain);
        kv.Pass(2);
        Assert.Equal(0, PagesOn(kv));
    }, changes: new() { MaxBytes = 4_096 });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Switching_off_ends_the_watchers_and_expires_the_cursors(bool byDrop) => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        kv.MakeBucket("b", FeedSteps.Fed with { Ttl = TimeSpan.FromDays(1) });
        var watch = feed.Watch();
        kv.Pass(1);
        if (byDrop) kv.At(0, node => DeletionWorkload.GrainOf(node).StartAsync("b", DeletionScope.Bucket, null));
        else kv.MakeBucket("b", Scenario.Plain);
        Assert.Equal(KvErrorCode.ChangesOff, kv.At(0, _ => new ValueTask<ChangePage>(watch), within: 1_000).Error?.Code);
        kv.MakeBucket("b", FeedSteps.Fed);
        Assert.Equal(KvErrorCode.CursorExpired, feed.Refusal);
    });

    [Fact]
    public Task Expired_and_swept_keys_are_reported_deleted_also_after_a_restart() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        kv.Write(0, Scenario.Put("b", 1) with { Ttl = TimeSpan.FromSeconds(20) });
        Assert.Equal(["k1"], feed.Drain());
        feed.Restart(0, 1, 2);
        feed.Drain();
        kv.Pass(6);
        Assert.Equal(["-k1"], feed.Drain());
        for (var i = 0; i < 2; i++)
        {
            Assert.Equal(feed.Write(2, 1), feed.Drain());
            kv.At(0, node => DeletionWorkload.GrainOf(node).StartAsync("b", DeletionScope.Prefix, "k2"));
            kv.Pass(2);
            Assert.Equal(["-k2"], feed.Drain());
        }
    });

    [Fact]
    public Task Reaping_reports_an_expiry_from_before_the_feed_and_no_tombstone() => Scenario.RunAsync(3, kv =>
    {
        kv.Write(0, Scenario.Put("b", 1) with { Ttl = TimeSpan.FromHours(1) });
        kv.At(0, node => node.Coordinator.DeleteAsync(new(("b", "k2"), null, null, null, null), default));
        kv.Pass(1);
        var feed = new FeedSteps(kv);
        foreach (var node in kv.Nodes) node.Clock.Offset = TimeSpan.FromDays(2);
        kv.Pass(200);
        Assert.Equal(["-k1"], feed.Drain());
    });

    [Fact]
    public Task Clients_get_a_set_as_one_key_and_replication_gets_its_cells_with_tombstones() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv, FeedSteps.Fed with { Conflict = ConflictPolicy.Merge, Type = DataType.Set });
        kv.At(0, node => node.Data.SendAsync(new(("b", "s"), DataOperation.ChangeSet(["x", "y", "z"], [])), default));
        Assert.Equal(["s"], feed.Drain(limit: 1));
        kv.At(0, node => node.Coordinator.DeleteAsync(new(("b", "s"), null, null, null, null), default));
        Assert.Equal(["-s"], feed.Drain(limit: 1));
        Assert.Empty(feed.Read(new()).Changes);
        var listed = Records(null);
        Assert.Equal(["s\0sx", "s\0sy", "s\0sz"], listed.Items.Select(static item => item.Key));
        Assert.True(Records(listed.Next).IsComplete);
        kv.Nodes[2].Kill();
        Assert.False(Records(listed.Next).IsComplete);

        FeedPage Records(FeedCursor? since) => kv.At<FeedPage>(0, node => new(node.Service<FeedReader>().ReadAsync(
            new("b", "", 1_000, 1 << 20, FeedDetail.Records), since?.Write("b"), TimeSpan.Zero, default)));
    });

    [Fact]
    public Task Large_values_make_short_pages() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        for (var i = 0; i < 5; i++) kv.Write(0, new PutRequest(("b", $"k{i}"), [.. new byte[400_000]], null, null, null, null, null));
        foreach (var since in (string?[])[feed.Since, null])
        {
            var page = feed.Read(new(since, WithValues: true));
            Assert.Equal((3, true), (page.Changes.Length, page.More));
            Assert.Equal(2, feed.Read(new(page.Next, WithValues: true)).Changes.Length);
        }
    });

    [Fact]
    public Task Requests_beyond_the_limits_are_refused() => Scenario.RunAsync(3, kv =>
    {
        var feed = new FeedSteps(kv);
        feed.Write(0, 3);
        Assert.Null(feed.Read(new(Limit: ListLimits.MaxPage, Wait: ChangesRequest.MaxWait)).Error);
        ChangesRequest[] bad =
        [
            new(""), new("x"), new(Limit: 0), new(Limit: ListLimits.MaxPage + 1), new(Wait: TimeSpan.FromTicks(-1)),
            new(Wait: ChangesRequest.MaxWait + TimeSpan.FromTicks(1)), new(Prefix: new string('k', 1_025)),
            new(feed.Read(new(Limit: 1)).Next, Prefix: "other"),
        ];
        Assert.All(bad, request => Assert.Equal(KvErrorCode.InvalidArgument, feed.Read(request).Error?.Code));
    });

    private static int PagesOn(Scenario kv) =>
        kv.At(0, static node => node.Service<JournalStore>().OpenAsync()).Count(static key => key.Bucket == JournalHead.PageBucket);
}

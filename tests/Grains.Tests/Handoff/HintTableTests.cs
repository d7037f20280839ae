using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.Handoff;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Postgres;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

public sealed class HintTableTests
{
    private const string Target = "node-2";
    private const int Range = 3;
    private static readonly HandoffOptions Options = new() { MaxConcurrent = 3, MaxBytesInFlight = 1 << 16, MaxBytesPerTarget = 1_000_000 };
    private readonly ManualTime _time = new();
    private HintTable _hints;

    public HintTableTests() => _hints = new HintTable(Options, new LocalNode("node-1"), _time, NullLogger<HintTable>.Instance);

    [Fact]
    public async Task The_range_of_a_key_whose_hint_has_ended_is_looked_at_once()
    {
        Add("1", bytes: 1);
        Assert.Empty(_hints.TakeLeft());
        await DeliverAsync("1");
        Assert.Empty(await Queue.FindAsync([("b", "1")]));
        Assert.Equal([Range], _hints.TakeLeft());
        Assert.Empty(_hints.TakeLeft());
    }

    [Fact]
    public async Task A_hint_stays_when_its_key_was_written_again_while_it_was_on_its_way()
    {
        Add("1", bytes: 1);
        var hint = Assert.Single(await Queue.DueAsync());
        Add("1", bytes: 1);
        await Queue.EndAsync([hint], static _ => true);
        Assert.Equal(["1"], await DueAsync());
    }

    [Fact]
    public async Task What_is_more_than_may_wait_for_a_node_has_no_hint_and_its_range_is_looked_at()
    {
        Add("1", bytes: 100_000);
        Add("2", bytes: 1_000_000);
        Assert.Equal(["1"], await DueAsync());
        Assert.Equal(1, Assert.Single(_hints.View()).Dropped);
        Assert.Equal([Range], _hints.TakeLeft());
    }

    [Fact]
    public async Task The_oldest_hints_go_first_and_as_many_at_once_as_may()
    {
        foreach (var key in new[] { "1", "2", "3", "4" }) Add(key, bytes: 1);
        Assert.Equal(["1", "2", "3"], await DueAsync());
    }

    [Fact]
    public async Task Large_values_go_one_after_the_other_and_one_that_is_larger_than_may_go_at_once_goes_alone()
    {
        Add("1", bytes: 100_000);
        Add("2", bytes: 40_000);
        Add("3", bytes: 40_000);
        Assert.Equal(["1"], await DueAsync());
        await DeliverAsync("1");
        Assert.Equal(["2"], await DueAsync());
    }

    [Fact]
    public async Task A_hint_has_the_bytes_of_its_last_write()
    {
        Add("1", bytes: 1);
        Add("2", bytes: 1);
        Add("1", bytes: 100_000);
        Assert.Equal(["1"], await DueAsync());
        Assert.InRange(Assert.Single(_hints.View()).Bytes, 100_001, 101_000);
        await DeliverAsync("1");
        await DeliverAsync("2");
        Assert.Equal(0, Assert.Single(_hints.View()).Bytes);
    }

    [Fact]
    public async Task A_hint_that_its_target_does_not_take_waits_twice_as_long_each_time_and_holds_up_no_other()
    {
        Add("1", bytes: 1);
        Add("2", bytes: 1);
        foreach (var seconds in new[] { 1, 2, 4, 8, 16, 16 })
        {
            Queue.PutOff(await HintOfAsync("1"));
            _time.Advance(TimeSpan.FromSeconds(seconds - 0.1));
            Assert.Equal(["2"], await DueAsync());
            _time.Advance(TimeSpan.FromSeconds(0.1));
            Assert.Equal(["1", "2"], await DueAsync());
        }

        Queue.PutOff(await HintOfAsync("1"));
        await Queue.DropOlderThanAsync(DateTimeOffset.MinValue);
        Assert.Equal(["1", "2"], await DueAsync());
    }

    [Fact]
    public async Task The_hint_of_a_value_that_was_touched_is_as_old_as_the_touch()
    {
        HybridTimestamp At(TimeSpan ago) => new((_time.GetUtcNow() - ago).ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        VersionSet Write(VersionSet set, ulong counter, TimeSpan ago, bool isTouch) => VersionSets.Write(
            set, new Dot(new Actor("node-1", 1), counter), FakeReplicas.Content("v"), CausalContext.Empty, At(ago), ConflictPolicy.LastWriteWins, new(), isTouch);
        var old = Write(VersionSet.Empty, 1, TimeSpan.FromHours(10), isTouch: false);
        _hints.Add(Range, new ObjectKey("b", "old"), old, new StandIn([Target], 3));
        _hints.Add(Range, new ObjectKey("b", "touched"), Write(old, 2, TimeSpan.Zero, isTouch: true), new StandIn([Target], 3));
        await Queue.DropOlderThanAsync(_time.GetUtcNow() - TimeSpan.FromHours(1));
        Assert.Equal(["touched"], await DueAsync());
    }

    [Fact]
    public async Task The_hint_of_a_restored_value_is_as_old_as_its_arrival()
    {
        var yesterday = new HybridTimestamp(_time.GetUtcNow().AddDays(-1).ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        var set = VersionSets.Write(
            VersionSet.Empty, new Dot(new Actor("node-1", 1), 1), FakeReplicas.Content("v"), CausalContext.Empty, yesterday,
            ConflictPolicy.LastWriteWins, new(), false);
        ((ICommitObserver)_hints).OnCommitted(new Commit(Range, new ObjectKey("b", "restored"), set, null, new StandIn([Target], 3)));
        await Queue.DropOlderThanAsync(_time.GetUtcNow() - Options.MaxAge);
        Assert.Equal(["restored"], await DueAsync());
    }

    [Fact]
    public async Task Hints_that_come_during_their_delivery_from_disk_all_arrive_once_and_in_order()
    {
        using var engine = ScratchIndex.Open();
        var index = new KeyIndex(engine, 1 << 16);
        Use(() => index);
        var (keys, sent) = (Enumerable.Range(0, 10_000).Select(static i => $"{i}").ToList(), new List<string>());
        var adding = Task.Run(() => keys.ForEach(key => Add(key, bytes: 1)));
        while (!adding.IsCompleted || !Queue.IsEmpty)
        {
            var due = await Queue.DueAsync();
            sent.AddRange(due.Select(static hint => hint.Key.Key));
            await Queue.EndAsync(due, static _ => true);
        }

        await adding;
        Assert.Equal(keys, sent);
        Assert.Equal(new HintsView(Target, 0, 0, null, keys.Count, 0), Queue.View());
        await index.FlushAsync();
        Assert.Equal(0, RowsIn(engine));
    }

    [Fact]
    public async Task A_stalled_index_holds_up_no_write_and_only_a_bounded_number_of_hints_wait_for_it()
    {
        var stall = new TaskCompletionSource();
        using var engine = new CountingIndex(new MemoryIndex()) { Gate = stall.Task };
        var index = new KeyIndex(engine);
        Use(() => index);
        for (var i = 0; i < 20_000; i++) Add($"{i}", bytes: 1);
        var stalled = Queue.View();
        Assert.InRange(stalled.Count, 1_000, 16_384);
        Assert.Equal(20_000, stalled.Count + stalled.Dropped);
        Assert.Equal([Range], _hints.TakeLeft());
        stall.SetResult();
        Assert.Contains("0", await DueAsync());
        Assert.Equal(stalled, Queue.View());
    }

    [Fact]
    public void The_number_of_hints_is_not_limited_by_a_share_of_the_heap()
    {
        Use(null);
        for (var i = 0; i < 100_000; i++) Add($"{i}", bytes: 1);
        Assert.Equal((100_000, 0), (Queue.View().Count, Queue.View().Dropped));
    }

    [Fact]
    public async Task After_a_rebuild_of_the_index_the_ranges_of_lost_hints_are_looked_at()
    {
        using var engine = new MemoryIndex();
        var index = new KeyIndex(engine);
        Use(() => index);
        Add("before", bytes: 1);
        var rebuilt = await index.RestartAsync();
        Add("during", bytes: 1);
        await Assert.ThrowsAnyAsync<IOException>(DueAsync);
        index = rebuilt;
        Assert.Equal(["during"], await DueAsync());
        Assert.Equal((1, 1), (Queue.View().Count, Queue.View().Dropped));
        Assert.Equal([Range], _hints.TakeLeft());
    }

    [Fact]
    public async Task The_first_refused_hint_is_logged_although_others_were_dropped_before()
    {
        var logger = new CollectingLogger<HintTable>();
        _hints = new HintTable(Options, new LocalNode("node-1"), _time, logger);
        Add("old", bytes: 1);
        await Queue.DropOlderThanAsync(DateTimeOffset.MaxValue);
        for (var i = 0; i < 3; i++) Add($"{i}", bytes: 600_000);
        Assert.Equal(["0"], await DueAsync());
        Assert.StartsWith("Warning 1500", Assert.Single(logger.Messages), StringComparison.Ordinal);
    }

    [Fact]
    public async Task After_a_restart_the_rows_of_earlier_hints_are_ignored_and_freed()
    {
        using var engine = new MemoryIndex();
        var index = new KeyIndex(engine);
        Use(() => index);
        for (var i = 0; i < 1_500; i++) Add($"{i}", bytes: 1);
        await index.FlushAsync();
        Assert.True((index = new KeyIndex(engine)).Load());
        Use(() => index);
        Add("7", bytes: 1);
        Assert.Equal(["7"], await DueAsync());
        await _hints.RemoveEarlierRunsAsync();
        await index.FlushAsync();
        Assert.Equal(2, RowsIn(engine));
    }

    [Fact]
    public async Task A_watch_shows_at_once_that_a_key_has_got_a_hint()
    {
        Add("1", bytes: 1);
        using var hinted = await _hints.WatchAsync(Range, [("b", "1"), ("b", "2"), ("b", "3")]);
        Add("2", bytes: 1);
        Assert.Equal(["1", "2"], hinted.Keys.Select(static key => key.Key).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Hints_end_when_their_target_is_no_home_replica_of_their_keys()
    {
        var ring = new FakeReplicas(7).Services.Replicas.Ring;
        var (place, set) = (ring.LayoutOf(Range).PlaceOf(Target), FakeReplicas.Minted("node-1", 1, "v"));
        for (var i = 0; i < 3_000; i++) _hints.Add(Range, ("b", $"{i}"), set, new StandIn([Target], i == 5 ? place + 1 : place));
        await Queue.FollowAsync(ring);
        Assert.Equal(["5"], await DueAsync());
    }

    private HintQueue Queue => _hints.For(Target);

    private static int RowsIn(IOrderedIndex engine)
    {
        using var rows = engine.Seek([(byte)RowKind.Hint], [(byte)RowKind.Hint + 1]);
        var count = 0;
        while (rows.MoveNext()) count++;
        return count;
    }

    private void Use(Func<KeyIndex>? index) =>
        _hints = new HintTable(new HandoffOptions(), new LocalNode("node-1"), _time, NullLogger<HintTable>.Instance) { Index = index };

    private async Task<List<string>> DueAsync() => (await Queue.DueAsync()).ConvertAll(static hint => hint.Key.Key);

    private async Task<Hint> HintOfAsync(string key) => (await Queue.DueAsync()).Single(hint => hint.Key.Key == key);

    private void Add(string key, int bytes) => _hints.Add(Range, new ObjectKey("b", key), FakeReplicas.Minted("node-1", 1, new string('v', bytes)), new StandIn([Target], 3));

    private async Task DeliverAsync(string key) => await Queue.EndAsync([await HintOfAsync(key)], static _ => true);
}

using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

public sealed class HintTableTests
{
    private const string Target = "node-2";
    private const int Range = 3;
    private static readonly HandoffOptions Options = new() { MaxConcurrent = 3, MaxBytesInFlight = 1 << 16, MaxBytesPerTarget = 1_000_000 };
    private readonly ManualTime _time = new();
    private readonly HintTable _hints;

    public HintTableTests() => _hints = new HintTable(Options, new LocalNode("node-1"), _time, NullLogger<HintTable>.Instance);

    [Fact]
    public void The_range_of_a_key_whose_hint_has_ended_is_looked_at_once()
    {
        Add("1", bytes: 1);
        Assert.Empty(_hints.TakeLeft());
        Deliver("1");
        Assert.False(_hints.Has(new ObjectKey("b", "1")));
        Assert.Equal([Range], _hints.TakeLeft());
        Assert.Empty(_hints.TakeLeft());
    }

    [Fact]
    public void A_hint_stays_when_its_key_was_written_again_while_it_was_on_its_way()
    {
        Add("1", bytes: 1);
        var (hint, writes) = Assert.Single(Queue.Due());
        Add("1", bytes: 1);
        Queue.End(hint, writes, isDelivered: true);
        Assert.Equal(["1"], Due());
    }

    [Fact]
    public void What_is_more_than_may_wait_for_a_node_has_no_hint_and_its_range_is_looked_at()
    {
        Add("1", bytes: 100_000);
        Add("2", bytes: 1_000_000);
        Assert.Equal(["1"], Due());
        Assert.Equal(1, Assert.Single(_hints.View()).Dropped);
        Assert.Equal([Range], _hints.TakeLeft());
    }

    [Fact]
    public void The_oldest_hints_go_first_and_as_many_at_once_as_may()
    {
        foreach (var key in new[] { "1", "2", "3", "4" }) Add(key, bytes: 1);
        Assert.Equal(["1", "2", "3"], Due());
    }

    [Fact]
    public void Large_values_go_one_after_the_other_and_one_that_is_larger_than_may_go_at_once_goes_alone()
    {
        Add("1", bytes: 100_000);
        Add("2", bytes: 40_000);
        Add("3", bytes: 40_000);
        Assert.Equal(["1"], Due());
        Deliver("1");
        Assert.Equal(["2"], Due());
    }

    [Fact]
    public void A_hint_has_the_bytes_of_its_last_write()
    {
        Add("1", bytes: 1);
        Add("2", bytes: 1);
        Add("1", bytes: 100_000);
        Assert.Equal(["1"], Due());
        Assert.InRange(Assert.Single(_hints.View()).Bytes, 100_001, 101_000);
        Deliver("1");
        Deliver("2");
        Assert.Equal(0, Assert.Single(_hints.View()).Bytes);
    }

    [Fact]
    public void A_hint_that_its_target_does_not_take_waits_twice_as_long_each_time_and_holds_up_no_other()
    {
        Add("1", bytes: 1);
        Add("2", bytes: 1);
        foreach (var seconds in new[] { 1, 2, 4, 8, 16, 16 })
        {
            Queue.PutOff(HintOf("1"));
            _time.Advance(TimeSpan.FromSeconds(seconds - 0.1));
            Assert.Equal(["2"], Due());
            _time.Advance(TimeSpan.FromSeconds(0.1));
            Assert.Equal(["1", "2"], Due());
        }

        Queue.PutOff(HintOf("1"));
        Queue.DropOlderThan(DateTimeOffset.MinValue);
        Assert.Equal(["1", "2"], Due());
    }

    [Fact]
    public void The_hint_of_a_value_that_was_touched_is_as_old_as_the_touch()
    {
        HybridTimestamp At(TimeSpan ago) => new((_time.GetUtcNow() - ago).ToUnixTimeMilliseconds() << HybridTimestamp.LogicalBits);
        VersionSet Write(VersionSet set, ulong counter, TimeSpan ago, bool isTouch) => VersionSets.Write(
            set, new Dot(new Actor("node-1", 1), counter), FakeReplicas.Content("v"), CausalContext.Empty, At(ago), ConflictPolicy.LastWriteWins, new(), isTouch);
        var old = Write(VersionSet.Empty, 1, TimeSpan.FromHours(10), isTouch: false);
        _hints.Add(Range, new ObjectKey("b", "old"), old, new StandIn([Target], 3));
        _hints.Add(Range, new ObjectKey("b", "touched"), Write(old, 2, TimeSpan.Zero, isTouch: true), new StandIn([Target], 3));
        Queue.DropOlderThan(_time.GetUtcNow() - TimeSpan.FromHours(1));
        Assert.Equal(["touched"], Due());
    }

    [Fact]
    public void Hints_take_a_bounded_heap_and_leave_room_for_another_target()
    {
        var hints = new HintTable(Options, new LocalNode("node-1"), _time, NullLogger<HintTable>.Instance) { Memory = new(100_000) };
        var first = Fill("first");
        Assert.InRange(first, 150, 200);
        Assert.InRange(Fill("second"), 75, 100);
        Assert.Contains(Range, hints.TakeLeft());
        foreach (var (_, queue) in hints.Queues) queue.DropOlderThan(DateTimeOffset.MaxValue);
        Assert.Equal(first, Fill("first"));

        long Fill(string target)
        {
            for (var i = 0; i < 1_000; i++) hints.Add(Range, new("b", $"{i}"), FakeReplicas.Minted("node-1", 1, "v"), new([target], 3));
            return hints.For(target).View().Count;
        }
    }

    private HintQueue Queue => _hints.For(Target);

    private IEnumerable<string> Due() => Queue.Due().Select(static hint => hint.Hint.Key.Key);

    private Hint HintOf(string key) => Queue.Due().Single(hint => hint.Hint.Key.Key == key).Hint;

    private void Add(string key, int bytes) => _hints.Add(Range, new ObjectKey("b", key), FakeReplicas.Minted("node-1", 1, new string('v', bytes)), new StandIn([Target], 3));

    private void Deliver(string key)
    {
        var (hint, writes) = Queue.Due().Single(hint => hint.Hint.Key.Key == key);
        Queue.End(hint, writes, isDelivered: true);
    }
}

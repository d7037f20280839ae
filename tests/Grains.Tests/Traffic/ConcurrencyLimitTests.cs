using FsCheck;
using FsCheck.Fluent;
using OrleansKv.Admission.Queue;

namespace OrleansKv.Traffic;

/// <summary>The limit against a model: a request takes a fixed time, until the machine's throughput makes it queue.</summary>
public sealed class ConcurrencyLimitTests
{
    [Fact]
    public void On_any_machine_shared_work_keeps_most_of_the_throughput_and_a_short_queue() => Prop.ForAll(
        Gen.Choose(1_000, 200_000).ToArbitrary(), Gen.Choose(1, 100).ToArbitrary(), static (capacity, fixedMs) =>
        {
            var (rate, latencyMs) = Run(capacity, fixedMs, isShared: true);
            return rate >= 0.8 * capacity && latencyMs <= 1.3 * Math.Max(fixedMs, ConcurrencyLimit.Target.TotalMilliseconds);
        }).QuickCheckThrowOnFailure();

    [Theory]
    [InlineData(5_000, 1)]
    [InlineData(100_000, 80)]
    public void A_flow_that_is_alone_gets_everything(int capacity, int fixedMs) =>
        Assert.Equal(capacity, Run(capacity, fixedMs, isShared: false).Rate, 1);

    [Fact]
    public void Nodes_learn_from_each_other_that_a_flow_is_not_alone_and_forget_it()
    {
        RecentFlows here = default, there = default;
        var (now, theirs) = (TimeSpan.FromSeconds(10), TimeSpan.FromDays(3));
        here.Note(1, now);
        there.Note(1, theirs);
        here.Hear(there.Tell(theirs), now);
        Assert.False(here.AreSeveral(now));

        var second = TimeSpan.FromSeconds(1);
        there.Note(3, theirs + second);
        here.Note(1, now += 2 * second);
        here.Hear(there.Tell(theirs + (2 * second)), now);
        Assert.True(here.AreSeveral(now));
        Assert.False(here.AreSeveral(now + RecentFlows.Active));
    }

    [Theory]
    [InlineData("aaabbb", false)]
    [InlineData("aaabaa", true)]
    [InlineData("abcabc", true)]
    [InlineData("aabb....aa", false)]
    public void Flows_share_the_cluster_only_if_they_take_turns(string requests, bool areSeveral)
    {
        var (flows, now) = (default(RecentFlows), TimeSpan.Zero);
        foreach (var flow in requests)
        {
            now += TimeSpan.FromSeconds(flow == '.' ? 1 : 0.1);
            if (flow != '.') flows.Note(flow, now);
        }

        Assert.Equal(areSeveral, flows.AreSeveral(now));
    }

    /// <summary>The means of the last 100 of 200 steps.</summary>
    private static (double Rate, double LatencyMs) Run(double capacity, double fixedMs, bool isShared)
    {
        var (limit, seen) = (new ConcurrencyLimit(), new List<(double Rate, double LatencyMs)>());
        limit.Resume(TimeSpan.Zero, isShared);
        for (var step = 1; step <= 200; step++)
        {
            var latencyMs = Math.Max(fixedMs, 1_000 * limit.Value / capacity);
            seen.Add((1_000 * limit.Value / latencyMs, latencyMs));
            limit.NoteHeld(limit.Value);
            limit.Record(TimeSpan.FromMilliseconds(latencyMs), limit.Value);
            limit.Adjust(TimeSpan.FromMilliseconds(40 * step), limit.Value, hasWaiters: true, isQueueing: latencyMs > fixedMs, isShared);
        }

        return (seen.Skip(100).Average(static each => each.Rate), seen.Skip(100).Average(static each => each.LatencyMs));
    }
}

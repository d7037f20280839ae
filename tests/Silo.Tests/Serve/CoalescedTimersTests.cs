using OrleansKv.Node.Hosting;

namespace OrleansKv.Silo.Serve;

public sealed class CoalescedTimersTests
{
    [Theory]
    [InlineData(true, 10, 450, 490)]
    [InlineData(true, 10, 550, 490)]
    [InlineData(true, 200, 500, 425)]
    [InlineData(true, 300, 500, 575)]
    [InlineData(true, 10, 424, 424)]
    [InlineData(false, 10, 424, 424)]
    [InlineData(false, 10, 1_000, 1_490)]
    [InlineData(false, 10, -1, -1)]
    public void A_slow_timer_moves_toward_the_beat_and_a_fast_one_stays(bool keepsRate, int now, int wait, int moved)
    {
        var clock = new StoppedClock(now);

        using var timer = new CoalescedTimers(clock, keepsRate)
            .CreateTimer(static _ => { }, null, TimeSpan.FromMilliseconds(wait), Timeout.InfiniteTimeSpan);

        Assert.Equal(moved, Math.Round(clock.DueTime.TotalMilliseconds));
    }

    private sealed class StoppedClock(int milliseconds) : TimeProvider
    {
        public TimeSpan DueTime { get; private set; }

        public override long TimestampFrequency => 1_000;

        public override long GetTimestamp() => milliseconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, DueTime = dueTime, period);
    }
}

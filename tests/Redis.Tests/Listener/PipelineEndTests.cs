using OrleansKv.Redis.Listener;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis;

public sealed class PipelineEndTests
{
    private static readonly TimeSpan Gap = TimeSpan.FromMilliseconds(500);

    private readonly ManualTime _time = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Silence_is_found_after_one_gap(bool isInCommand)
    {
        var (end, began) = (new PipelineEnd(Gap, _time), _time.GetTimestamp());
        var wait = end.WaitAsync(new TaskCompletionSource().Task, isInCommand);
        while (await IsWaitingAsync(wait)) _time.Advance(Gap / 5);
        Assert.Equal((true, false, Gap), (await wait, end.IsOverdue, _time.GetElapsedTime(began)));
    }

    [Fact]
    public async Task A_stall_of_the_node_is_not_taken_for_silence()
    {
        var (end, input) = (new PipelineEnd(Gap, _time), new TaskCompletionSource());
        var wait = end.WaitAsync(input.Task, isInCommand: false);
        _time.Jump(100 * Gap);
        Assert.True(await IsWaitingAsync(wait));
        input.SetResult();
        Assert.Equal((false, false), (await wait, end.IsOverdue));
    }

    [Theory]
    [InlineData(false, 40)]
    [InlineData(true, 400)]
    public async Task Steady_input_makes_the_end_overdue_after_four_gaps_unless_it_is_a_slow_upload(bool isUpload, int pieces)
    {
        var end = new PipelineEnd(Gap, _time);
        for (var i = 1; i <= pieces; i++)
        {
            var input = new TaskCompletionSource();
            var wait = end.WaitAsync(input.Task, isInCommand: isUpload && i % 3 > 0);
            _time.Advance(Gap / 10);
            input.SetResult();
            Assert.Equal((false, !isUpload && i == 40), (await wait, end.IsOverdue));
        }
    }

    [Theory]
    [InlineData(10, 9)]
    [InlineData(60_000, 60_001)]
    public void The_gap_has_bounds(int good, int bad)
    {
        new RedisOptions { PipelineGap = TimeSpan.FromMilliseconds(good) }.Validate();
        Assert.Throws<ArgumentException>(new RedisOptions { PipelineGap = TimeSpan.FromMilliseconds(bad) }.Validate);
    }

    private async Task<bool> IsWaitingAsync(Task wait)
    {
        await Eventually.TrueAsync(() => Task.FromResult(wait.IsCompleted || _time.Timers > 0), "it ends, or sets its next timer");
        return !wait.IsCompleted;
    }
}

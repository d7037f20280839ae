using System.IO.Pipelines;
using OrleansKv.Redis.Listener.Pipelines;

namespace OrleansKv.Redis;

public sealed class CommitDelayTests
{
    private static readonly TimeSpan Batch = TimeSpan.FromMilliseconds(8), Patience = TimeSpan.FromSeconds(30);

    private readonly ManualTime _time = new();
    private readonly Pipe _pipe = new();
    private readonly CommitDelay _delay;

    public CommitDelayTests() => _delay = new(_time);

    [Fact]
    public async Task Batches_of_a_few_commands_never_wait()
    {
        for (var i = 0; i < 1_000; i++)
        {
            Assert.False(await WaitsAsync(1 + (i % 3)));
            await RunAsync(1 + (i % 3));
        }
    }

    [Fact]
    public async Task A_batch_waits_for_the_callers_that_were_counted_and_leaves_their_input_unread()
    {
        await CountAsync(64);
        var waiting = _delay.WaitForMoreAsync(_pipe.Reader, 20).AsTask();
        Assert.False(waiting.IsCompleted);

        await _pipe.Writer.WriteAsync(new byte[5]);

        Assert.True(await waiting.WaitAsync(Patience));
        Assert.True(_pipe.Reader.TryRead(out var read) && read.Buffer.Length == 5);
        _pipe.Reader.AdvanceTo(read.Buffer.End);
        Assert.False(await WaitsAsync(60));
    }

    [Fact]
    public async Task When_the_callers_have_left_only_one_batch_waits_for_them()
    {
        await CountAsync(64);

        Assert.True(await WaitsAsync(1));
        await RunAsync(1);

        Assert.False(await WaitsAsync(1));
    }

    [Fact]
    public async Task The_callers_are_counted_again_after_a_second()
    {
        await CountAsync(8);
        Assert.False(await WaitsAsync(8));

        _time.Advance(TimeSpan.FromSeconds(1));
        await RunAsync(8);

        Assert.True(await WaitsAsync(8));
    }

    [Fact]
    public async Task Input_that_keeps_coming_does_not_lengthen_the_delay()
    {
        await CountAsync(64);
        await _pipe.Writer.WriteAsync(new byte[1]);
        Assert.True(await _delay.WaitForMoreAsync(_pipe.Reader, 1));

        _time.Advance(Batch / 2);

        Assert.False(await _delay.WaitForMoreAsync(_pipe.Reader, 2));
    }

    [Fact]
    public async Task A_pipeline_that_comes_after_a_pause_does_not_wait()
    {
        for (var i = 0; i < 5; i++)
        {
            Assert.False(await WaitsAsync(20));
            await RunAsync(20);
            _time.Advance(TimeSpan.FromSeconds(i) + Batch);
        }
    }

    [Fact]
    public async Task A_drain_ends_the_wait_and_starts_the_commands()
    {
        await CountAsync(64);
        var waiting = _delay.WaitForMoreAsync(_pipe.Reader, 20).AsTask();

        _pipe.Reader.CancelPendingRead();

        Assert.False(await waiting.WaitAsync(Patience));
    }

    private async Task CountAsync(int callers)
    {
        await RunAsync(callers / 2);
        Assert.True(await WaitsAsync(callers));
        await RunAsync(callers);
    }

    private async Task RunAsync(int commands)
    {
        var batch = new TaskCompletionSource();
        var timing = _delay.TimeAsync(commands, batch.Task);
        _time.Advance(Batch);
        batch.SetResult();
        await timing;
    }

    /// <summary>Whether so many commands wait for more, which never come. The wait must end after half of a batch's time.</summary>
    private async Task<bool> WaitsAsync(int commands)
    {
        var waiting = _delay.WaitForMoreAsync(_pipe.Reader, commands).AsTask();
        var waits = !waiting.IsCompleted;
        if (waits) _time.Advance(Batch / 2);
        Assert.False(await waiting.WaitAsync(Patience));
        return waits;
    }
}

using System.IO.Pipelines;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>
/// The delay of a group commit, for a connection in strict order. Its commands run in batches, one at a time. Callers that share it fall
/// into two groups: one waits while the other runs. So a batch waits a moment for the callers that were just answered, and all share its
/// rounds. Once a second it waits the whole delay, to count them. Used by the connection's reader only.
/// </summary>
internal sealed class CommitDelay(TimeProvider time)
{
    /// <summary>Fewer commands would gain too little.</summary>
    private const int MinCommands = 4;

    private const int MaxDelayMilliseconds = 10;

    private static readonly TimeSpan CountInterval = TimeSpan.FromSeconds(1);

    /// <summary>The commands that a batch waits for.</summary>
    private int _expected;
    private TimeSpan _countAt;
    private TimeSpan _waitEndsAt;

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Runs a batch. Its callers get half of its time to come back. Later commands do not wait.</summary>
    public async ValueTask TimeAsync(int commands, Task batch)
    {
        var began = Now;
        await batch;
        var now = Now;
        _waitEndsAt = now + TimeSpan.FromMilliseconds(Math.Clamp((now - began).TotalMilliseconds / 2, 1, MaxDelayMilliseconds));
        if (commands >= MinCommands && now >= _countAt) (_expected, _countAt) = (int.MaxValue, now + CountInterval);
    }

    /// <summary>True if there is more input, which should join the waiting commands. False if those should start.</summary>
    public async ValueTask<bool> WaitForMoreAsync(PipeReader input, int waiting)
    {
        if (waiting == 0 || waiting >= _expected) return false;
        var left = _waitEndsAt - Now;
        if (left > TimeSpan.Zero && await HasInputAsync(input, left)) return true;
        // A little fewer, so that one slow caller does not cost each batch the whole delay.
        _expected = waiting < MinCommands ? 0 : waiting * 7 / 8;
        return false;
    }

    private async ValueTask<bool> HasInputAsync(PipeReader input, TimeSpan wait)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Ceiling(wait.TotalMilliseconds)), time);
        try
        {
            var buffer = (await input.ReadAsync(timeout.Token)).Buffer;
            var hasInput = !buffer.IsEmpty;
            input.AdvanceTo(buffer.Start);
            return hasInput;
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            return false;
        }
    }
}

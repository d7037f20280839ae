namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>RESP does not mark the end of a pipeline. A client has reached it when it falls silent between two commands.</summary>
internal sealed class PipelineEnd(TimeSpan gap, TimeProvider time)
{
    /// <summary>A gap is timed in steps. If this process stalls, that ends only one, and the input is seen during the next.</summary>
    private const int Steps = 5;

    private const int MaxGaps = 4;

    private TimeSpan _waited;

    /// <summary>
    /// The client sends whole commands without a pause, as when many callers share its connection. Time spent on commands does not count.
    /// A wait within a command counts against it: that is a long pipeline on a slow network, which its client would repeat if it were cut.
    /// </summary>
    public bool IsOverdue => _waited >= MaxGaps * gap;

    /// <summary>Returns true after a whole gap without input. Returns false when there is input, or the end is overdue.</summary>
    public async Task<bool> WaitAsync(Task input, bool isInCommand)
    {
        var step = gap / Steps;
        for (var silent = 0; !input.IsCompleted; silent++)
        {
            if (silent == Steps) return true;
            if (IsOverdue) break;
            var began = time.GetTimestamp();
            // The caller awaits the input too, and gets its exception.
            await input.WaitAsync(step, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var ticks = Math.Min(step.Ticks, time.GetElapsedTime(began).Ticks);
            _waited = TimeSpan.FromTicks(Math.Max(0, _waited.Ticks + (isInCommand ? -ticks : ticks)));
        }

        return false;
    }
}

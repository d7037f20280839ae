namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>Runs a node's longer scripts off grain turns and off the thread pool. The simulator replaces the threads.</summary>
internal class ScriptThreads(TimeProvider time)
{
    /// <summary>Runs at once, of each effort: one for every four processors, and for every 512 MiB of the heap.</summary>
    public static readonly int Width =
        (int)Math.Max(1, Math.Min(Environment.ProcessorCount / 4, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 29));

    // The nodes of one process share its processors and its heap.
    private static readonly SemaphoreSlim Medium = new(Width), Large = new(Width);

    private readonly List<ScriptStop> _killable = [];
    private readonly Lock _lock = new();
    private long _lastTime;

    /// <summary>For TIME, in Unix microseconds. No two answers are equal, because rate limiters make set members of them.</summary>
    public long ReadClock()
    {
        var now = (time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        // A clock that was far ahead and is corrected must not leave the time standing.
        lock (_lock) return _lastTime = now > _lastTime || _lastTime - now > 1_000_000 ? now : _lastTime + 1;
    }

    public async Task<T> RunAsync<T>(ScriptEffort effort, TimeSpan timeout, Func<ScriptStop, T> work)
    {
        using var stop = new ScriptStop(timeout, time);
        lock (_lock)
        {
            if (effort == ScriptEffort.Large) _killable.Add(stop);
        }
        try
        {
            return await StartAsync(effort, () => work(stop));
        }
        finally
        {
            lock (_lock) _killable.Remove(stop);
        }
    }

    /// <summary>Stops the long runs, and returns how many there were.</summary>
    public int Kill()
    {
        lock (_lock)
        {
            foreach (var stop in _killable) stop.Kill();
            return _killable.Count;
        }
    }

    protected virtual async Task<T> StartAsync<T>(ScriptEffort effort, Func<T> work)
    {
        // Not in the caller's turns: a grain that has ended would keep the lane for ever.
        var lane = effort == ScriptEffort.Large ? Large : Medium;
        await lane.WaitAsync().ConfigureAwait(false);
        try
        {
            const TaskCreationOptions OwnThread = TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;
            return await Task.Factory.StartNew(work, CancellationToken.None, OwnThread, TaskScheduler.Default).ConfigureAwait(false);
        }
        finally
        {
            lane.Release();
        }
    }
}

/// <summary>Ends a run from outside.</summary>
internal sealed class ScriptStop(TimeSpan timeout, TimeProvider time) : CancellationTokenSource(timeout, time)
{
    public string Reason { get; private set; } = "UNAVAILABLE The script exceeded its time (Kv:Coordination:RequestTimeout).";

    public void Kill()
    {
        Reason = "ERR Script killed by user with SCRIPT KILL.";
        Cancel();
    }
}

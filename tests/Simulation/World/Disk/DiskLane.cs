namespace OrleansKv.Simulation.World.Disk;

/// <summary>One kind of access to a disk. It can be slow or hang while the other kinds are well.</summary>
internal sealed class DiskLane
{
    private readonly List<(ITimer Timer, TimeSpan Time)> _hung = [];

    /// <summary>What each access takes beyond the usual. If that is infinite, it waits for <see cref="Heal"/>.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Accesses that were delayed.</summary>
    public int Delayed { get; private set; }

    /// <summary>Waits for the end of an access, by a timer of its process: that of a dead one never ends.</summary>
    public Task WaitAsync(TimeProvider clock, TimeSpan usual)
    {
        if (Delay != TimeSpan.Zero) Delayed++;
        return Delay == Timeout.InfiniteTimeSpan ? HangAsync(clock, usual) : clock.DelayAsync(usual + Delay);
    }

    public void Heal()
    {
        Delay = TimeSpan.Zero;
        foreach (var (timer, time) in _hung) timer.Change(time, Timeout.InfiniteTimeSpan);
        _hung.Clear();
    }

    private Task HangAsync(TimeProvider clock, TimeSpan usual)
    {
        var ended = new TaskCompletionSource();
        _hung.Add((clock.CreateTimer(_ => ended.SetResult(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan), usual));
        return ended.Task;
    }
}

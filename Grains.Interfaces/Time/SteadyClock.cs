namespace OrleansKv.Time;

/// <summary>A clock of the machine without the jumps that it has made since this process began. Safe for concurrent use.</summary>
internal sealed class SteadyClock
{
    private readonly Lock _lock = new();
    private readonly Func<long> _machine, _uptime;
    private readonly long _window;
    private volatile Checked _last;

    /// <param name="machine">Reads the clock.</param>
    /// <param name="uptime">Reads the uptime, in the same unit.</param>
    /// <param name="window">A reading this soon after a checked one is not checked, and a smaller jump is let through.</param>
    public SteadyClock(Func<long> machine, Func<long> uptime, long window)
    {
        (_machine, _uptime, _window) = (machine, uptime, window);
        var up = uptime();
        _last = new Checked(machine(), 0);
        Boot = _last.Machine - up;
    }

    /// <summary>The steady time at which the uptime was zero.</summary>
    public long Boot { get; }

    /// <summary>The steady time, and how far the machine's clock is ahead of it.</summary>
    public (long Now, long Jumps) Read()
    {
        var (last, now) = (_last, _machine());
        return now >= last.Machine && now - last.Machine < _window ? (now - last.Jumps, last.Jumps) : Check();
    }

    private (long Now, long Jumps) Check()
    {
        lock (_lock)
        {
            // The uptime is read on both sides, so that a thread that is held up sees no jump.
            var (earliest, now, latest) = (Boot + _uptime(), _machine(), Boot + _uptime());
            var jumps = _last.Jumps;
            if (now - jumps < earliest - _window || now - jumps > latest + _window) jumps = now - latest;
            _last = new Checked(now, jumps);
            return (now - jumps, jumps);
        }
    }

    private sealed record Checked(long Machine, long Jumps);
}

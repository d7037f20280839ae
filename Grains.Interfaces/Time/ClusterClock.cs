using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Time;

/// <summary>
/// The time of day that most members agree on. It is the <see cref="TimeProvider"/> of a node or a standalone front door, so deadlines,
/// expiry and timestamps need no translation. Timers are the machine's. Safe for concurrent use.
/// </summary>
internal class ClusterClock(TimeProvider machine, IUptime uptime) : TimeProvider
{
    /// <summary>From this offset on, a machine's clock is reported as wrong.</summary>
    public static readonly TimeSpan WrongFrom = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly SteadyClock _steady =
        new(() => machine.GetUtcNow().UtcTicks, () => uptime.Read().Ticks, window: 100 * TimeSpan.TicksPerMillisecond);
    private readonly SteadyClock _timestamps = new(
        machine.GetTimestamp, () => (long)(uptime.Read().TotalSeconds * machine.TimestampFrequency), window: machine.TimestampFrequency);
    private volatile ClockTrust _trust = ClockTrust.Alone;
    private long _shift;

    /// <summary>Raised when the time was moved, with the distance and the trust before.</summary>
    public event Action<TimeSpan, ClockTrust>? Stepped;

    public ClockTrust Trust => _trust;

    /// <summary>False while the time rests on this machine alone.</summary>
    public bool IsChecked => _trust >= ClockTrust.Shared;

    public override long TimestampFrequency => machine.TimestampFrequency;

    private ClockSample Own => new(_shift, _shift, _steady.Read().Jumps - _shift, _trust);

    /// <summary>Takes the place of the system's clock. A host that has registered another clock keeps it.</summary>
    public static void AddTo(IServiceCollection services)
    {
        var present = services.LastOrDefault(static service => service.ServiceType == typeof(TimeProvider) && !service.IsKeyedService);
        if (present is not null && present.ImplementationInstance != System) return;
        services.AddSingleton<TimeProvider>(static _ => new ClusterClock(System, MachineUptime.System));
        // Orleans compares its clocks with DateTime.UtcNow, so they stay the machine's.
        services.AddKeyedSingleton(
            KeyedService.AnyKey,
            static (provider, _) => provider.GetRequiredService<TimeProvider>() is not ClusterClock and var other ? other : System);
    }

    public override DateTimeOffset GetUtcNow() => new(_steady.Read().Now + Volatile.Read(ref _shift), TimeSpan.Zero);

    public override long GetTimestamp() => _timestamps.Read().Now;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        machine.CreateTimer(callback, state, dueTime, period);

    public ClockReading Read()
    {
        lock (_lock) return new ClockReading(GetUtcNow(), new TimeSpan(Own.Offset), _trust);
    }

    /// <summary>Measures a reading that has just arrived, and was asked for at a <see cref="GetTimestamp"/>.</summary>
    public ClockSample Measure(ClockReading reading, long askedAt)
    {
        var least = reading.Time.UtcTicks - _steady.Read().Now;
        return new ClockSample(least, least + GetElapsedTime(askedAt).Duration().Ticks, reading.Offset.Ticks, reading.Trust);
    }

    public bool DiffersFrom(ClockSample other) => other.DiffersFrom(Volatile.Read(ref _shift));

    /// <summary>Sets the time by <see cref="ClockVote"/>. Returns false, and changes nothing, if more answers are worth the wait.</summary>
    public bool Vote(IReadOnlyList<ClockSample> others, int majority, bool hasVote, bool isComplete)
    {
        lock (_lock)
        {
            var (time, isAgreed) = ClockVote.Decide(Own, others, majority, hasVote);
            if (!isComplete && (!isAgreed || others.Any(DiffersFrom))) return false;
            Set(time, isAgreed ? ClockTrust.Agreed : others.Count > 0 ? ClockTrust.Shared : _trust);
            return true;
        }
    }

    /// <summary>Takes the checked time of one node. For a process that cannot hold a vote: a front door, or a node that starts.</summary>
    public void Follow(ClockReading? reading, long askedAt)
    {
        ClockSample[] samples = reading is { Trust: >= ClockTrust.Shared } ? [Measure(reading, askedAt)] : [];
        lock (_lock)
        {
            if (_trust < ClockTrust.Agreed) Vote(samples, majority: int.MaxValue, hasVote: false, isComplete: true);
        }
    }

    /// <summary>What a later process needs for <see cref="Resume"/>.</summary>
    public StoredClock Save() => new() { Time = GetUtcNow(), BootId = uptime.BootId, Boot = _steady.Boot + Volatile.Read(ref _shift) };

    /// <summary>Goes on with the time of an earlier process. After a reboot, that only shows whether the clock was set back.</summary>
    public void Resume(StoredClock stored)
    {
        lock (_lock)
        {
            var (steady, jumps) = _steady.Read();
            var shift = stored.Boot - _steady.Boot;
            // A container's uptime may begin again under the same id.
            if (stored.BootId is not null && stored.BootId == uptime.BootId && steady + shift >= stored.Time.UtcTicks - ClockVote.Tolerance)
                Set(Math.Abs(shift - jumps) <= ClockVote.Tolerance ? jumps : shift, ClockTrust.Shared);
            else if (GetUtcNow() < stored.Time)
                _trust = ClockTrust.SetBack;
        }
    }

    private void Set(long shift, ClockTrust trust)
    {
        var step = shift - Interlocked.Exchange(ref _shift, shift);
        if (step != 0) Stepped?.Invoke(new TimeSpan(step), _trust);
        if (trust > _trust) _trust = trust;
    }
}

/// <summary>The last agreed time that a node has stored.</summary>
internal sealed record StoredClock
{
    public DateTimeOffset Time { get; init; }

    public string? BootId { get; init; }

    /// <summary>The cluster time of the machine's boot, in ticks.</summary>
    public long Boot { get; init; }
}

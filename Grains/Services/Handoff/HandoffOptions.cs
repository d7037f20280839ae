namespace OrleansKv.Handoff;

/// <summary>Hinted handoff keeps writes for an unreachable node, the target. The last three settings govern ring changes.</summary>
public sealed record HandoffOptions
{
    private static readonly TimeSpan DefaultMaxRetryInterval = TimeSpan.FromSeconds(16);

    private readonly TimeSpan? _maxRetryInterval;

    /// <summary>
    /// Data with hints for one target. Further writes are kept too, and a sweep finds them. 1 KiB to 1 TiB; default 1 GiB.
    /// </summary>
    public long MaxBytesPerTarget { get; init; } = 1L << 30;

    /// <summary>
    /// Age at which a hint is dropped while its target is away. A sweep still finds the data. Must be below <c>Reaping:Grace</c>, so that
    /// no deleted key returns. 1 s to 30 days; default 3 hours.
    /// </summary>
    public TimeSpan MaxAge { get; init; } = TimeSpan.FromHours(3);

    /// <summary>How often a node checks whether a target is back. 100 ms to 1 hour; default 1 s.</summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The longest backoff for a hint that its target did not take. <see cref="RetryInterval"/> to 1 hour; default 16 s, at least
    /// <see cref="RetryInterval"/>.
    /// </summary>
    public TimeSpan MaxRetryInterval
    {
        get => _maxRetryInterval ?? LongestRetry;
        // Who reads settings may write back a default, which is to follow RetryInterval still.
        init => _maxRetryInterval = value == LongestRetry ? null : value;
    }

    private TimeSpan LongestRetry => RetryInterval > DefaultMaxRetryInterval ? RetryInterval : DefaultMaxRetryInterval;

    /// <summary>Time between sweeps, which find other nodes' data that has no hint. 1 s to 1 hour; default 10 s.</summary>
    public TimeSpan SweepInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Hints on their way to one target at once. 1 to 1,024; default 128.</summary>
    public int MaxConcurrent { get; init; } = 128;

    /// <summary>Data in flight to one target. A larger key travels alone. 64 KiB to 1 GiB; default 4 MiB.</summary>
    public long MaxBytesInFlight { get; init; } = 4 << 20;

    /// <summary>Bandwidth limit for one target. 64 KiB to 64 GiB; default 1 GiB.</summary>
    public long BytesPerSecond { get; init; } = 1L << 30;

    /// <summary>The largest factor by which the bandwidth limit falls while client latency is high. 1 to 1,000; default 16.</summary>
    public double MaxSlowdown { get; init; } = 16;

    /// <summary>
    /// How long a node keeps data after a rebalance has moved it, so that an undo need not move it back. 0 to 30 days; default 10 s.
    /// </summary>
    public TimeSpan DropDelay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Downtime after which a node is removed from the ring automatically. 10 min to 365 days; default never.</summary>
    public TimeSpan? RemoveAfter { get; init; }

    /// <summary>
    /// The share of members that may be removed automatically within <see cref="RemoveAfter"/>. One always may. 0.001 to 0.5; default 0.1.
    /// </summary>
    public double MaxRemovedShare { get; init; } = 0.1;

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(MaxBytesPerTarget, 1024, 1L << 40);
        OptionRange.Check(MaxAge, TimeSpan.FromSeconds(1), TimeSpan.FromDays(30));
        OptionRange.Check(RetryInterval, TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1));
        OptionRange.Check(MaxRetryInterval, RetryInterval, TimeSpan.FromHours(1));
        OptionRange.Check(SweepInterval, TimeSpan.FromSeconds(1), TimeSpan.FromHours(1));
        OptionRange.Check(MaxConcurrent, 1, 1024);
        OptionRange.Check(MaxBytesInFlight, 1 << 16, 1L << 30);
        OptionRange.Check(BytesPerSecond, 1 << 16, 1L << 36);
        OptionRange.Check(MaxSlowdown, 1, 1_000);
        if (RemoveAfter is { } removeAfter) OptionRange.Check(removeAfter, TimeSpan.FromMinutes(10), TimeSpan.FromDays(365), nameof(RemoveAfter));
        OptionRange.Check(MaxRemovedShare, 0.001, 0.5);
        OptionRange.Check(DropDelay, TimeSpan.Zero, TimeSpan.FromDays(30));
    }
}

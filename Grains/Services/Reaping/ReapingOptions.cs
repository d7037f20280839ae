namespace OrleansKv.Reaping;

/// <summary>When tombstones and expired keys are removed for good.</summary>
public sealed record ReapingOptions
{
    /// <summary>
    /// The least time that a deleted key is kept. Expired keys get none. Must exceed <c>Handoff:MaxAge</c> and the clock skew between
    /// nodes. 1 s to 365 days; default 1 day.
    /// </summary>
    public TimeSpan Grace { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// Time between the two confirmations that no node holds another version. Must exceed the longest message delay. 1 s to 1 day; default
    /// 1 min.
    /// </summary>
    public TimeSpan ConfirmedFor { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The longest time between rounds. They come every 2 s while many keys are added or memory is short. 100 ms to 1 day; default 1 min.
    /// </summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Keys of a range in one message. A round sends as many messages as it needs. 1 to 100,000; default 1,000.</summary>
    public int MaxKeysPerRange { get; init; } = 1_000;

    /// <summary>Timeout of each call. 1 ms to 10 s; default 5 s.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(Grace, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        OptionRange.Check(ConfirmedFor, TimeSpan.FromSeconds(1), TimeSpan.FromDays(1));
        OptionRange.Check(Interval, TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1));
        OptionRange.Check(MaxKeysPerRange, 1, 100_000);
        OptionRange.Check(CallTimeout, TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
    }
}

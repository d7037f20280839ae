using OrleansKv.Scrub;
using OrleansKv.Storage.Log;

namespace OrleansKv.Services.Scrub;

/// <summary>What a node keeps of its scrubs.</summary>
internal sealed record ScrubState
{
    public const string Name = "scrub";

    /// <summary>When the last pass began, or before the first, when the node began to keep this state.</summary>
    public DateTimeOffset? Began { get; init; }

    /// <summary>When the last pass ended, or before the first, when the node began to keep this state.</summary>
    public DateTimeOffset? Ended { get; init; }

    public long Passes { get; init; }

    public ScrubResult? Last { get; init; }

    public ScrubPass? Running { get; init; }

    public bool IsQueued { get; init; }

    public ScrubState After(ScrubResult pass, DateTimeOffset now) =>
        this with { Ended = now, Passes = Passes + 1, Last = pass, Running = null };

    /// <summary>
    /// Whether the node's turn has come since the last pass began. The members' turns are spread evenly over the interval, and are fixed
    /// times, so restarts do not move them.
    /// </summary>
    public bool IsDue(DateTimeOffset now, TimeSpan interval, int place, int members)
    {
        if (interval == TimeSpan.Zero || Began is not { } began) return false;
        var offset = (interval * ((place + 0.5) / members)).Ticks;
        // A clock that was far ahead must not put scrubs off until that time.
        return TurnOf(now) > TurnOf(began) || began > now + interval;

        long TurnOf(DateTimeOffset time) => (time.UtcTicks - offset) / interval.Ticks;
    }
}

/// <summary>A pass under way.</summary>
/// <param name="LastSegment">The newest segment when it began.</param>
/// <param name="Next">Where it goes on; null once it has read all.</param>
/// <param name="Damaged">The keys that were damaged when it began, and those that it has found since.</param>
/// <param name="Bytes">The bytes that it has read.</param>
/// <param name="Harmless">Damaged stretches without a live record.</param>
internal sealed record ScrubPass(int LastSegment, ScrubPosition? Next, long Damaged, long Bytes = 0, long Harmless = 0)
{
    public ScrubPass After(ScrubStep step) =>
        new(LastSegment, step.Next, Damaged + step.Damaged, Bytes + step.Bytes, Harmless + step.Harmless);
}

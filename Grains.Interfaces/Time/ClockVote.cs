namespace OrleansKv.Time;

/// <summary>What speaks for a node's time, the weakest first. The numbers are sent.</summary>
[GenerateSerializer, Alias("kv.ClockTrust")]
internal enum ClockTrust
{
    /// <summary>Its machine's clock, which is earlier than a time that the node has stored.</summary>
    SetBack = 0,

    /// <summary>Its machine's clock, not yet compared with another.</summary>
    Alone = 1,

    /// <summary>Compared with another node's, or kept from the node's last process.</summary>
    Shared = 2,

    /// <summary>A majority of the machines' clocks has shown it since this process began.</summary>
    Agreed = 3,
}

/// <summary>A node's clocks at one moment.</summary>
/// <param name="Time">The cluster time as the node has it.</param>
/// <param name="Offset">How far its machine's clock is ahead of that.</param>
/// <param name="Trust">What speaks for that time.</param>
[GenerateSerializer, Immutable, Alias("kv.ClockReading")]
internal sealed record ClockReading(
    [property: Id(0)] DateTimeOffset Time, [property: Id(1)] TimeSpan Offset, [property: Id(2)] ClockTrust Trust);

/// <summary>A node's time, in ticks ahead of this process's <see cref="SteadyClock"/>. The round trip leaves a range.</summary>
internal readonly record struct ClockSample(long Least, long Most, long Offset, ClockTrust Trust)
{
    /// <summary>An unchecked time is not worth keeping when its machine's clock is set.</summary>
    public ClockSample Current() => Trust >= ClockTrust.Shared ? this : new(Least + Offset, Most + Offset, 0, Trust);

    public long Nearest(long time) => Math.Clamp(time, Least, Most);

    /// <summary>Two nodes within the tolerance of the majority never differ.</summary>
    public bool DiffersFrom(long time) => Math.Abs(Nearest(time) - time) > 2 * ClockVote.Tolerance;
}

/// <summary>Finds the cluster time from the clocks of some members. Pure; docs/internals/time.md has the reasons.</summary>
internal static class ClockVote
{
    /// <summary>A machine's clock this close to the cluster time is used as it is.</summary>
    public const long Tolerance = 150 * TimeSpan.TicksPerMillisecond;

    /// <summary>A majority agrees if it bounds the time this closely. It leaves room for a round trip between continents.</summary>
    private const long AgreedWithin = 500 * TimeSpan.TicksPerMillisecond;

    /// <param name="own">This node, whose range is one point.</param>
    /// <param name="others">The members that have answered.</param>
    /// <param name="majority">How many clocks are a majority.</param>
    /// <param name="hasVote">Whether this node is a member.</param>
    /// <returns>The node's time from now on, and whether a majority has agreed on it in this vote.</returns>
    public static (long Time, bool IsAgreed) Decide(ClockSample own, IReadOnlyList<ClockSample> others, int majority, bool hasVote)
    {
        own = own.Current();
        var (time, machine, isAgreed) = (own.Least, own.Least + own.Offset, false);
        List<ClockSample> voters = [.. others.Select(static other => other.Current())];
        if (hasVote) voters.Insert(0, own);
        if (voters.Count > 0)
        {
            // At equal trust the earliest time leads, because it expires nothing.
            var leader = voters.MaxBy(static voter => (voter.Trust, voter.Offset == 0, -voter.Most));
            if (leader.Trust >= own.Trust && (own.Offset != 0 || leader.DiffersFrom(time))) time = leader.Nearest(time);
        }

        if (voters.Count >= majority)
        {
            // A majority of the machines contradicts any time outside these bounds.
            var least = voters.Select(static voter => voter.Least + voter.Offset).OrderDescending().ElementAt(majority - 1);
            var most = voters.Select(static voter => voter.Most + voter.Offset).Order().ElementAt(majority - 1);
            isAgreed = most - least <= AgreedWithin;
            time = Math.Clamp(isAgreed && own.Trust < ClockTrust.Agreed ? machine : time, least, most);
        }

        return (Math.Abs(time - machine) <= Tolerance ? machine : time, isAgreed);
    }
}

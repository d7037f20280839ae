namespace OrleansKv.Membership;

/// <summary>Gossip and the phi accrual failure detector. The same on every node.</summary>
public sealed record GossipOptions
{
    /// <summary>The time in which a node has <see cref="FanOut"/> exchanges. 50 ms to 10 s; default 1 s.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Rounds per interval, evenly spaced. Each contacts one random live member. 1 to 4; default 2.</summary>
    public int FanOut { get; init; } = 2;

    /// <summary>The time between two rounds: a round is one heartbeat and one exchange.</summary>
    public TimeSpan Round => Interval / FanOut;

    /// <summary>The share of a round by which it comes early or late, at random. 0 to 0.5; default 0.1.</summary>
    public double Jitter { get; init; } = 0.1;

    /// <summary>Names of initial members to contact whatever their status, so that partitions heal.</summary>
    public ImmutableArray<string> Seeds { get; init; } = [];

    /// <summary>The probability that a round also contacts a seed. 0 to 1; default 0.05.</summary>
    public double SeedChance { get; init; } = 0.05;

    /// <summary>The probability that a round also contacts a member that is not alive. 0 to 1; default 0.1.</summary>
    public double DownChance { get; init; } = 0.1;

    /// <summary>Timeout of an exchange. 10 ms to 10 s; default 1 s.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The phi at which a silent node is suspected. At 7, one heartbeat in 10⁷ is that late. 1 to 100; default 7.</summary>
    public double PhiThreshold { get; init; } = 7;

    /// <summary>How long a majority must suspect a node at once before it is down. 0 to 10 minutes; default 0.7 s.</summary>
    public TimeSpan SuspicionTime { get; init; } = TimeSpan.FromMilliseconds(700);

    /// <summary>Heartbeat intervals that the failure detector remembers. 10 to 1,000; default 100.</summary>
    public int WindowSize { get; init; } = 100;

    /// <summary>Minimum heartbeat deviation. It lets a small cluster tolerate a 3 s pause. 1 ms to 10 s; default 450 ms.</summary>
    public TimeSpan MinStandardDeviation { get; init; } = TimeSpan.FromMilliseconds(450);

    /// <summary>The heartbeat interval assumed before any was measured. 50 ms to 30 s; default 2 s.</summary>
    public TimeSpan FirstInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Member digests in one message. 16 to 65,536; default 2,048.</summary>
    public int MaxDigests { get; init; } = 2_048;

    /// <summary>Full member records in one message; more follow later. 16 to 65,536; default 128.</summary>
    public int MaxRecords { get; init; } = 128;

    /// <summary>Suspicions that a node spreads at once, the first by name. 1 to 1,024; default 32.</summary>
    public int MaxSuspicions { get; init; } = 32;

    /// <summary>Members that a node tracks. It ignores others. 1 to 65,536; default 4,096.</summary>
    public int MaxMembers { get; init; } = 4_096;

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        var (moment, tenSeconds, tenMinutes) = (TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(10));
        OptionRange.Check(Interval, moment, tenSeconds);
        OptionRange.Check(Jitter, 0, 0.5);
        OptionRange.Check(FanOut, 1, 4);
        OptionRange.Check(SeedChance, 0, 1);
        OptionRange.Check(DownChance, 0, 1);
        OptionRange.Check(CallTimeout, TimeSpan.FromMilliseconds(10), tenSeconds);
        OptionRange.Check(PhiThreshold, 1, 100);
        OptionRange.Check(SuspicionTime, TimeSpan.Zero, tenMinutes);
        OptionRange.Check(WindowSize, 10, 1_000);
        OptionRange.Check(MinStandardDeviation, TimeSpan.FromMilliseconds(1), tenSeconds);
        OptionRange.Check(FirstInterval, moment, TimeSpan.FromSeconds(30));
        OptionRange.Check(MaxDigests, 16, 65_536);
        OptionRange.Check(MaxRecords, 16, 65_536);
        OptionRange.Check(MaxSuspicions, 1, 1_024);
        OptionRange.Check(MaxMembers, 1, 65_536);
        if (Seeds.IsDefault) throw new ArgumentException("Give an empty list for no seeds.", nameof(Seeds));
    }
}

namespace OrleansKv.Membership;

/// <summary>When a node counts as sick, and leaves its roles to other replicas. The same on every node.</summary>
public sealed record HealthOptions
{
    /// <summary>Whether the node looks for sickness in itself and its neighbors. A drain works without that. Default true.</summary>
    public bool Enabled { get; init; } = true;

    /// <summary>Three bad periods in five make a node sick. Each has up to 20 probes. 100 ms to 1 min; default 800 ms.</summary>
    public TimeSpan Period { get; init; } = TimeSpan.FromMilliseconds(800);

    /// <summary>An answer is late after three times the other nodes' round trip, plus this. 1 ms to 10 s; default 12 ms.</summary>
    public TimeSpan NetworkMargin { get; init; } = TimeSpan.FromMilliseconds(12);

    /// <summary>A disk is slow if it takes four times as long as other nodes' disks, plus this. 1 ms to 10 s; default 20 ms.</summary>
    public TimeSpan DiskMargin { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>How long a new process has ten times the margins, while it compiles its code. 0 to 1 hour; default 20 s.</summary>
    public TimeSpan WarmUp { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>
    /// How long a sick node must be well to get its roles back. Each relapse doubles it, up to 32 times. 100 ms to 1 hour; default 20 s.
    /// </summary>
    public TimeSpan ReturnAfter { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(Period, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(1));
        OptionRange.Check(NetworkMargin, TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
        OptionRange.Check(DiskMargin, TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
        OptionRange.Check(WarmUp, TimeSpan.Zero, TimeSpan.FromHours(1));
        OptionRange.Check(ReturnAfter, TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1));
    }
}

namespace OrleansKv.Simulation.Histories;

/// <summary>A counter or a set with a time to live, and what clients did with it.</summary>
/// <param name="Key">The value.</param>
/// <param name="IsSet">False for a counter.</param>
/// <param name="Fields">Where it is inside a map.</param>
internal sealed record ExpiringValue(ObjectKey Key, bool IsSet, ImmutableArray<string> Fields)
{
    /// <summary>Change i adds the element i, or 4 to the power of i. So a read tells how often each one counts.</summary>
    public List<ExpiringCall> Changes { get; } = [];

    /// <summary>The removals of elements, by the number of their change.</summary>
    public Dictionary<int, ExpiringCall> Removals { get; } = [];

    public List<ExpiringRead> Reads { get; } = [];
}

/// <summary>A request with all its attempts.</summary>
internal sealed class ExpiringCall(TimeSpan started)
{
    public TimeSpan Started { get; } = started;

    /// <summary>When the client first heard of a success.</summary>
    public TimeSpan? Done { get; set; }

    /// <summary>Attempts that have reached a node and not ended there.</summary>
    public int Running { get; set; }

    public TimeSpan LastEnded { get; set; } = started;

    /// <summary>From when on no coordinator works on it.</summary>
    public TimeSpan Ended => Running > 0 ? TimeSpan.FromDays(1) : LastEnded;
}

/// <summary>A read has shown that one change, or else all together, count between <c>Least</c> and <c>Most</c> times.</summary>
internal sealed record ExpiringRead(string Kind, ExpiringCall Call, int? Change, long Least, long Most);

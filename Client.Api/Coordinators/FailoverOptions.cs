namespace OrleansKv.Client.Api.Coordinators;

/// <summary>How a standalone front door fails over when a gateway does not answer.</summary>
internal sealed record FailoverOptions
{
    /// <summary>Time before another coordinator is asked too. Keep it above <c>ReplicaTimeout</c>. 100 ms to 60 s; default 2 s.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Time for a request without a timeout; at least <c>RequestTimeout</c>. 100 ms to 10 min; default 10 s.</summary>
    public TimeSpan CallTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a route that did not answer is avoided. 100 ms to 10 min; default 10 s.</summary>
    public TimeSpan SuspicionTime { get; init; } = TimeSpan.FromSeconds(10);

    /// <exception cref="ArgumentException">A value is out of its bounds; the message names it.</exception>
    public void Validate()
    {
        Check(AttemptTimeout, TimeSpan.FromSeconds(60), nameof(AttemptTimeout));
        Check(CallTimeout, TimeSpan.FromMinutes(10), nameof(CallTimeout));
        Check(SuspicionTime, TimeSpan.FromMinutes(10), nameof(SuspicionTime));
    }

    private static void Check(TimeSpan value, TimeSpan most, string name)
    {
        if (value < TimeSpan.FromMilliseconds(100) || value > most) throw new ArgumentException($"Kv:Failover:{name} must be 100 ms to {most}; it is {value}.");
    }
}

using OrleansKv.Security;

namespace OrleansKv.Replication;

/// <summary>How buckets are sent to other clusters.</summary>
public sealed record ReplicationOptions
{
    /// <summary>How long tombstones wait for a link. A link that lags by more expires. 1 s to 365 days; default 7 days.</summary>
    public TimeSpan MaxLag { get; init; } = TimeSpan.FromDays(7);

    /// <summary>Records in one batch. 1 to 10,000; default 2,000.</summary>
    public int MaxBatchRecords { get; init; } = 2_000;

    /// <summary>Bytes of values at which a batch ends. 1 KiB to 16 MiB; default 4 MiB.</summary>
    public int MaxBatchBytes { get; init; } = 4 << 20;

    /// <summary>Timeout of one batch. Keep it below <c>Reaping:ConfirmedFor</c>. 100 ms to 5 min; default 15 s.</summary>
    public TimeSpan SendTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How often an idle link checks that its target is up, and has lost nothing. 1 s to 1 day; default 30 s.</summary>
    public TimeSpan IdleCheck { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The URL of a proxy for all links, such as <c>http://USER:PASSWORD@proxy:3128</c>. The proxy of the environment is never used.
    /// Default none.
    /// </summary>
    public string? Proxy { get; init; }

    /// <summary>Checks every value.</summary>
    /// <exception cref="ArgumentException">A value cannot be used; the message names it.</exception>
    public void Validate()
    {
        OptionRange.Check(MaxLag, TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        OptionRange.Check(IdleCheck, TimeSpan.FromSeconds(1), TimeSpan.FromDays(1));
        OptionRange.Check(MaxBatchRecords, 1, 10_000);
        OptionRange.Check(MaxBatchBytes, 1 << 10, 16 << 20);
        OptionRange.Check(SendTimeout, TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(5));
        ReadRoute();
    }

    /// <summary>The name alone, because the proxy's URL may hold a password.</summary>
    public override string ToString() => nameof(ReplicationOptions);

    internal HttpRoute ReadRoute() => HttpRoute.Of(Proxy, "Replication.Proxy");
}

using OrleansKv.Admission.Memory;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api;

/// <summary>Settings of the HTTP front door.</summary>
public sealed record ApiOptions
{
    private static readonly string[] DefaultMeters = ["OrleansKv", "System.Runtime", "Microsoft.AspNetCore.Server.Kestrel"];

    private readonly long? _maxValueBytesInFlight;

    /// <summary>The largest value. Raise <c>Kv:Coordination:MaxValueBytes</c> with it. 1 byte to 64 MiB; default 1 MiB.</summary>
    public int MaxValueBytes { get; init; } = 1_048_576;

    /// <summary>The largest JSON document that a client may send. 1 KiB to 1 MiB; default 16 KiB.</summary>
    public int MaxDocumentBytes { get; init; } = 16_384;

    /// <summary>API requests at once; more get 503. Health checks and metrics always answer. 1 to 1,000,000; default 4,096.</summary>
    public int MaxConcurrentRequests { get; init; } = 4_096;

    /// <summary>Open requests and streams of change feeds, counted separately; more get 503. 1 to 1,000,000; default 10,000.</summary>
    public int MaxWatchers { get; init; } = 10_000;

    /// <summary>
    /// Bytes of the bodies of running requests; a request that needs more gets 503. Unfinished uploads may hold as much, and so may unread
    /// answers. <see cref="MaxValueBytes"/> to 64 GiB; default 256 MiB, at most 1/64 of memory.
    /// </summary>
    public long MaxValueBytesInFlight
    {
        get => _maxValueBytesInFlight ?? DefaultBytesInFlight;
        // Who reads settings may write back a default, which is to follow MaxValueBytes still.
        init => _maxValueBytesInFlight = value == DefaultBytesInFlight ? null : value;
    }

    private long DefaultBytesInFlight => Math.Max(MaxValueBytes, ProcessMemory.Limit(268_435_456));

    /// <summary>
    /// Rate limit per access key, or per address without a key; more get 429. Each front door counts separately. 0 is no limit. 0 to
    /// 1,000,000; default 0.
    /// </summary>
    public int ClientRequestsPerSecond { get; init; }

    /// <summary>
    /// Rate limit per client for values sent and received. An excess counts against its next request. 0 is no limit. 1 KiB to 64 GiB;
    /// default 0.
    /// </summary>
    public long ClientBytesPerSecond { get; init; }

    /// <summary>
    /// Other origins whose pages may send changes, separated by semicolons, such as <c>https://shop.example</c>. Adds no CORS headers.
    /// </summary>
    public string AllowedOrigins { get; init; } = "";

    /// <summary>
    /// Open connections; the web server closes further ones. In your own application, call <see cref="KvKestrelLimits.Apply"/> for
    /// it. 1 to 1,000,000; default 20,000.
    /// </summary>
    public int MaxConnections { get; init; } = 20_000;

    /// <summary>How long a readiness check waits for the cluster. Above 0 to 60 s; default 1 s.</summary>
    public TimeSpan HealthTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The <c>Retry-After</c> of a 503 answer. 1 to 3,600; default 1.</summary>
    public int RetryAfterSeconds { get; init; } = 1;

    /// <summary>
    /// The meters that <c>/metrics</c> shows. A list replaces the default. At most 64 distinct names of 1 to 255 characters; default
    /// <c>OrleansKv</c>, <c>System.Runtime</c>, <c>Microsoft.AspNetCore.Server.Kestrel</c>.
    /// </summary>
    public IReadOnlyList<string> Meters { get; init; } = DefaultMeters;

    /// <summary>Series per metric. Further ones merge into <c>otel_metric_overflow="true"</c>. 1 to 100,000; default 1,000.</summary>
    public int MaxSeriesPerInstrument { get; init; } = 1_000;

    /// <summary>Checks every setting against its bounds.</summary>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public void Validate()
    {
        Check(MaxValueBytes is >= 1 and <= 67_108_864, nameof(MaxValueBytes), MaxValueBytes, "1 to 67108864 bytes");
        Check(MaxDocumentBytes is >= 1_024 and <= 1_048_576, nameof(MaxDocumentBytes), MaxDocumentBytes, "1024 to 1048576 bytes");
        Check(MaxConcurrentRequests is >= 1 and <= 1_000_000, nameof(MaxConcurrentRequests), MaxConcurrentRequests, "1 to 1000000 requests");
        Check(MaxWatchers is >= 1 and <= 1_000_000, nameof(MaxWatchers), MaxWatchers, "1 to 1000000 watchers");
        Check(MaxValueBytesInFlight >= MaxValueBytes && MaxValueBytesInFlight <= 68_719_476_736,
            nameof(MaxValueBytesInFlight), MaxValueBytesInFlight, $"{MaxValueBytes} (ApiOptions.MaxValueBytes) to 68719476736 bytes");
        Check(ClientRequestsPerSecond is >= 0 and <= 1_000_000, nameof(ClientRequestsPerSecond), ClientRequestsPerSecond, "1 to 1000000 requests, or 0 for no limit");
        Check(ClientBytesPerSecond is 0 or >= 1_024 and <= 68_719_476_736, nameof(ClientBytesPerSecond), ClientBytesPerSecond, "1024 to 68719476736 bytes, or 0 for no limit");
        foreach (var origin in BrowserGuard.Split(AllowedOrigins))
            Check(IsOrigin(origin), nameof(AllowedOrigins), $"'{origin}'", "origins without a path, such as https://shop.example");
        Check(MaxConnections is >= 1 and <= 1_000_000, nameof(MaxConnections), MaxConnections, "1 to 1000000 connections");
        Check(HealthTimeout > TimeSpan.Zero && HealthTimeout <= TimeSpan.FromSeconds(60), nameof(HealthTimeout), HealthTimeout, "over 0 to 60 seconds");
        Check(RetryAfterSeconds is >= 1 and <= 3_600, nameof(RetryAfterSeconds), RetryAfterSeconds, "1 to 3600 seconds");
        Check(Meters.Count <= 64, nameof(Meters), $"{Meters.Count} names", "at most 64 names");
        Check(Meters.Distinct(StringComparer.Ordinal).Count() == Meters.Count, nameof(Meters), string.Join(", ", Meters), "names that differ");
        foreach (var meter in Meters)
            Check(!string.IsNullOrWhiteSpace(meter) && meter.Length <= 255, nameof(Meters), $"with '{meter}'", "names of 1 to 255 characters");
        Check(MaxSeriesPerInstrument is >= 1 and <= 100_000, nameof(MaxSeriesPerInstrument), MaxSeriesPerInstrument, "1 to 100000 series");
    }

    private static bool IsOrigin(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url)
        && text.Equals($"{url.Scheme}://{url.Authority}", StringComparison.OrdinalIgnoreCase);

    private static void Check(bool holds, string name, object value, string bounds)
    {
        if (!holds)
            throw new ArgumentException($"ApiOptions.{name} is {value}; it must be {bounds}.", name);
    }
}

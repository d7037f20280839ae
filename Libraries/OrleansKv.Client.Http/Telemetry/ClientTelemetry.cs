using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace OrleansKv.Client.Telemetry;

/// <summary>Log messages of the client: event ids 6000 to 6099. Keys and values are never logged.</summary>
internal static partial class ClientLog
{
    [LoggerMessage(6000, LogLevel.Warning, "'{Address}' did not answer a request and is asked last for {Duration}.")]
    public static partial void Unreachable(this ILogger logger, Exception exception, string address, TimeSpan duration);

    [LoggerMessage(6001, LogLevel.Debug, "A {Operation} failed with {Code} and is tried again after {Pause}.")]
    public static partial void Retrying(this ILogger logger, string operation, string code, TimeSpan pause);

    [LoggerMessage(6002, LogLevel.Warning, "The ring could not be read from '{Address}'.")]
    public static partial void RingNotRead(this ILogger logger, Exception exception, string address);

    [LoggerMessage(6003, LogLevel.Information, "Requests are routed by the ring of version {Version}.")]
    public static partial void RingRead(this ILogger logger, long version);

    [LoggerMessage(6004, LogLevel.Warning, "The client of node {Node} could not be connected; it is tried again after {Pause}.")]
    public static partial void NodeNotConnected(this ILogger logger, Exception exception, string node, TimeSpan pause);

    [LoggerMessage(6005, LogLevel.Warning, "A watch is interrupted, and keeps reconnecting.")]
    public static partial void WatchInterrupted(this ILogger logger, Exception exception);

    [LoggerMessage(6006, LogLevel.Information, "A watch has resumed after {Failures} failed attempts.")]
    public static partial void WatchResumed(this ILogger logger, int failures);

    [LoggerMessage(6007, LogLevel.Warning, "'{Address}' takes {Milliseconds} ms, much longer than the others, and is avoided.")]
    public static partial void Slow(this ILogger logger, string address, long milliseconds);

    [LoggerMessage(6008, LogLevel.Information, "'{Address}' is fast again, and gets requests.")]
    public static partial void FastAgain(this ILogger logger, string address);

    [LoggerMessage(6009, LogLevel.Debug, "The health check of '{Address}' failed.")]
    public static partial void CheckFailed(this ILogger logger, Exception exception, string address);

    [LoggerMessage(6011, LogLevel.Warning, "The unnamed {Options} have no effect. Configure those with the name '{Name}'.")]
    public static partial void UnnamedOptions(this ILogger logger, string options, string name);

    [LoggerMessage(6012, LogLevel.Information, "Node {Node} gets requests at '{Address}'.")]
    public static partial void NodeDiscovered(this ILogger logger, string node, string address);

    [LoggerMessage(6013, LogLevel.Information, "Node {Node} advertises '{Address}', which is not used: {Reason}")]
    public static partial void NodeUrlUnused(this ILogger logger, string node, string address, string reason);

    [LoggerMessage(6014, LogLevel.Debug, "The ring could not be read from '{Address}'. Requests go on without a new one.")]
    public static partial void OptionalRingNotRead(this ILogger logger, Exception exception, string address);

    [LoggerMessage(5131, LogLevel.Warning, "Check this duration: {Doubt}")]
    public static partial void DoubtfulDuration(this ILogger logger, string doubt);
}

/// <summary>The client's meter and activity source, both named <see cref="Name"/>. No tag ever holds a key, a bucket or a value.</summary>
internal static class ClientMetrics
{
    public const string Name = "OrleansKv.Client";

    private static readonly Meter Meter = new(Name);
    private static readonly ActivitySource Source = new(Name);

    private static readonly Histogram<double> Durations = Meter.CreateHistogram<double>(
        "kv.client.call.duration", "s", "Time that a call of the client took with its retries, by operation and outcome.");

    private static readonly Counter<long> Retries = Meter.CreateCounter<long>("kv.client.retries", "{retry}", "Requests that were tried again, by operation and the code of the failure.");

    private static readonly Counter<long> RingReads = Meter.CreateCounter<long>("kv.client.ring.reads", "{read}", "How often the ring was read.");

    public static Activity? Start(string operation) => Source.StartActivity("kv.client." + operation, ActivityKind.Client);

    public static void CallEnded(string operation, string outcome, TimeSpan duration) =>
        Durations.Record(duration.TotalSeconds, new("kv.operation", operation), new KeyValuePair<string, object?>("kv.outcome", outcome));

    public static void Retried(string operation, string code) => Retries.Add(1, new("kv.operation", operation), new KeyValuePair<string, object?>("kv.code", code));

    public static void RingRead() => RingReads.Add(1);
}

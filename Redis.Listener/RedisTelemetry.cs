using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using OrleansKv.Admission.Load;

namespace OrleansKv.Redis.Listener;

/// <summary>The Redis listener's log messages; event ids 5110 to 5129.</summary>
internal static partial class RedisLog
{
    [LoggerMessage(5110, LogLevel.Information, "Listening for Redis clients at {Address}.")]
    public static partial void Listening(this ILogger logger, string address);

    [LoggerMessage(5111, LogLevel.Warning, "The Redis client {Client} was disconnected: {Reason}. See docs/operate/redis.md")]
    public static partial void ClientDropped(this ILogger logger, EndPoint? client, string reason);

    [LoggerMessage(5112, LogLevel.Error, "A Redis command failed.")]
    public static partial void CommandFailed(this ILogger logger, Exception exception);

    [LoggerMessage(
        5113, LogLevel.Warning,
        "The Redis command {Command} was refused: {Reason}. The client's library may hide that. kv status counts further ones.")]
    public static partial void CommandRefused(this ILogger logger, string command, string reason);

    [LoggerMessage(5120, LogLevel.Warning, "Redis database 0 cannot be used yet: {Reason}")]
    public static partial void DatabaseNotCreated(this ILogger logger, string reason);
}

/// <summary>Why the listener closes a connection.</summary>
internal static class DropReason
{
    public const string Connections = "too_many_connections", Protocol = "protocol_error", Http = "http_request";
    public const string Unauthenticated = "unauthenticated", Output = "unread_output", Memory = "buffer_memory", Barrier = "failed_barrier";
    public const string Upload = "slow_upload";
}

internal static class RedisMeter
{
    private static readonly Meter Meter = new("OrleansKv");
    private static readonly string[] Codes =
        ["unavailable", "unknown", "oom", "noauth", "wrongpass", "noperm", "crossslot", "barrier", "other"];

    public static readonly KnownCounter Dropped = new(
        Meter, "kv.redis.disconnected", "{connection}", "Redis connections that the node closed, by the reason.", "kv.reason",
        DropReason.Connections, DropReason.Protocol, DropReason.Http, DropReason.Unauthenticated, DropReason.Output, DropReason.Memory,
        DropReason.Barrier, DropReason.Upload);

    public static readonly ObservableGauge<long> Connections = Meter.CreateObservableGauge(
        "kv.redis.connections", static () => Volatile.Read(ref _connections), "{connection}", "Open connections of Redis clients.");

    public static readonly ObservableCounter<long> Commands = Meter.CreateObservableCounter(
        "kv.redis.commands", static () => Volatile.Read(ref _commands), "{command}", "Redis commands received.");

    public static readonly KnownCounter Refusals = new(
        Meter, "kv.redis.refusals", "{command}", "Redis commands that were refused as unsupported, or at a limit.", "kv.reason",
        "unsupported", "limit");

    private static readonly KnownCounter Errors = new(
        Meter, "kv.redis.errors", "{command}", "Error replies to Redis commands, by their first word.", "kv.outcome", Codes);

    private static readonly KnownCounter Scripts = new(
        Meter, "kv.redis.scripts", "{script}", "Lua scripts that ended. A stopped one changed nothing, as after a limit.",
        "kv.outcome", "done", "failed", "stopped");

    private static long _connections, _commands;

    public static void CountConnections(int change) => Interlocked.Add(ref _connections, change);

    public static void CountCommand() => Interlocked.Increment(ref _commands);

    public static void CountScript(byte[] reply) =>
        Scripts.Add(1, reply[0] != '-' ? "done" : ScriptRun.IsStop(reply) ? "stopped" : "failed");

    public static void CountError(byte[] reply)
    {
        var end = reply.AsSpan().IndexOfAny(" \r"u8);
        Errors.Add(1, Array.Find(Codes, code => Ascii.EqualsIgnoreCase(reply.AsSpan(1..end), code)) ?? Codes[^1]);
    }
}

using System.Text;
using OrleansKv.Admission.Load;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Usage;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>CONFIG GET and CONFIG SET. Neither changes a setting.</summary>
internal sealed class ServerConfig(NodeLimits limits, RedisOptions options, Databases databases, IEvictionFigures eviction)
{
    /// <summary>These tune how Redis lays collections out in memory, and promise nothing about the data. Test suites set them.</summary>
    private static readonly string[] EncodingHints =
    [
        "hash-max-listpack-entries", "hash-max-listpack-value", "hash-max-ziplist-entries", "hash-max-ziplist-value",
        "zset-max-listpack-entries", "zset-max-listpack-value", "zset-max-ziplist-entries", "zset-max-ziplist-value",
        "list-max-listpack-size", "list-max-ziplist-size", "list-compress-depth", "set-max-intset-entries",
    ];

    /// <summary>The quota of the selected database stands for Redis' limit of memory.</summary>
    public (long Bytes, string Policy) MemoryOf(Session session)
    {
        var bucket = eviction.PropertiesOf(databases.BucketOf(session.Database));
        return (bucket.QuotaBytes ?? 0, bucket.Evicts ? "volatile-ttl" : "noeviction");
    }

    private (string Name, object Value)[] SettingsOf(Session session) =>
    [
        ("appendfsync", "always"), ("appendonly", limits.IsDurable ? "yes" : "no"), ("bind", options.Address),
        ("client-query-buffer-limit", options.MaxRequestBytes), ("cluster-enabled", "no"), ("databases", options.Databases),
        ("maxclients", options.MaxConnections), ("maxmemory", MemoryOf(session).Bytes), ("maxmemory-clients", options.MaxBufferedBytes),
        ("maxmemory-policy", MemoryOf(session).Policy), ("notify-keyspace-events", ""), ("port", options.UsesTls ? 0 : options.Port),
        ("proto-max-bulk-len", limits.MaxValueBytes), ("replica-read-only", "yes"), ("replicaof", ""), ("save", ""),
        ("slave-read-only", "yes"), ("slaveof", ""), ("slowlog-log-slower-than", (long)SlowRequests.Threshold.TotalMicroseconds),
        ("slowlog-max-len", SlowRequests.Capacity), ("timeout", 0), ("tls-port", options.UsesTls ? options.Port : 0),
    ];

    public Reply Get(Session session, byte[][] command)
    {
        var patterns = Array.ConvertAll(command[2..], static pattern => Encoding.Latin1.GetBytes(Echo(pattern, 1_024).ToLowerInvariant()));
        var found = new List<Reply>();
        foreach (var (name, value) in SettingsOf(session))
        {
            var bytes = Encoding.ASCII.GetBytes(name);
            if (Array.FindIndex(patterns, pattern => Glob.Matches(pattern, bytes)) is not (>= 0 and var index)) continue;
            found.AddRange(Reply.Bulk(Is(command[2 + index], name) ? command[2 + index] : bytes), Reply.Bulk($"{value}"));
        }

        return Reply.Map(found);
    }

    /// <summary>Accepts a value that is already in force, and encoding hints.</summary>
    public Reply Set(Session session, byte[][] command)
    {
        if (command.Length % 2 != 0) throw SyntaxError();
        for (var i = 2; i < command.Length; i += 2) Check(session, command[i], command[i + 1]);
        return Reply.Ok;
    }

    private void Check(Session session, byte[] name, byte[] value)
    {
        if (SettingsOf(session).Any(setting => Is(name, setting.Name) && Is(value, $"{setting.Value}"))) return;
        var refusal = $"ERR 'config|set' is not supported for '{Echo(name)}': OrleansKv is configured through its own settings";
        var hint = OneOf(name, EncodingHints) ?? throw new CommandException(refusal) { IsLimit = true };
        // CONFIG GET has no value for a hint, so a client that restores the old one sends none.
        if (value.Length > 0)
            Integer(value, $"ERR CONFIG SET failed (possibly related to argument '{hint}') - argument couldn't be parsed into an integer");
    }
}

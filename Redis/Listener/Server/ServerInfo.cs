using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using static OrleansKv.Redis.Operands;

namespace OrleansKv.Redis;

/// <summary>INFO and CONFIG GET. A figure that the node does not have is left out.</summary>
internal sealed class ServerInfo(
    Sessions sessions, Permissions permissions, KeyspaceCommands keyspace, ILocalSiloDetails silo, NodeLimits limits, RedisOptions options,
    TimeProvider time)
{
    /// <summary>The release whose commands and replies these are. Clients choose their commands by it.</summary>
    public const string RedisVersion = "7.0.15";

    private static readonly string? OwnVersion =
        typeof(ServerInfo).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

    private readonly string _runId = RandomNumberGenerator.GetHexString(40, lowercase: true);
    private readonly long _startedAt = time.GetTimestamp();
    private long _commands;

    /// <summary>Counting keys reads them all, and clients send a plain INFO with each connect. So the section must be named.</summary>
    public static bool AsksForKeyspace(byte[][] command) => command.Any(static word => Is(word, "keyspace"));

    public void CountCommand()
    {
        Interlocked.Increment(ref _commands);
        RedisMeter.CountCommand();
    }

    public async Task<Reply> InfoAsync(Session session, byte[][] command)
    {
        var counts = new List<string>();
        byte[][] size = ["dbsize"u8.ToArray()];
        foreach (var database in Enumerable.Range(0, AsksForKeyspace(command) ? options.Databases : 0))
        {
            if (!permissions.MayList(session, database)) continue;
            var reply = await keyspace.RunAsync(CommandTable.RowOf(size)!, size, database, CancellationToken.None);
            if (reply.IsError) return reply;
            // Parsers need a second field. In Redis too, this one is 0 where nothing was sampled.
            if (Integer(reply.Encode(isResp3: false).AsSpan(1..^2)) is > 0 and var keys)
                counts.Add($"db{database}:keys={keys},avg_ttl=0");
        }

        var wantsAll = command.Length == 1 || command.Any(static word => OneOf(word, "default", "all", "everything") is not null);
        var sections = Sections([.. counts]).Where(section => wantsAll || command.Any(word => Is(word, section.Name)))
            .Select(static section => string.Join("\r\n", [$"# {section.Name}", .. section.Lines, ""]));
        return Reply.Verbatim(string.Join("\r\n", sections));
    }

    public Reply Config(byte[][] command)
    {
        (string Name, object Value)[] settings =
        [
            ("appendfsync", "always"), ("appendonly", limits.IsDurable ? "yes" : "no"), ("bind", options.Address),
            ("client-query-buffer-limit", options.MaxRequestBytes), ("cluster-enabled", "no"), ("databases", options.Databases),
            ("maxclients", options.MaxConnections), ("maxmemory", 0), ("maxmemory-clients", options.MaxBufferedBytes),
            ("maxmemory-policy", "noeviction"), ("notify-keyspace-events", ""), ("port", options.Tls ? 0 : options.Port),
            ("proto-max-bulk-len", limits.MaxValueBytes), ("replica-read-only", "yes"), ("save", ""), ("slave-read-only", "yes"),
            ("timeout", 0), ("tls-port", options.Tls ? options.Port : 0),
        ];
        var patterns = Array.ConvertAll(command[2..], static pattern => Encoding.Latin1.GetBytes(Echo(pattern, 1_024).ToLowerInvariant()));
        var found = new List<Reply>();
        foreach (var (name, value) in settings)
        {
            var bytes = Encoding.ASCII.GetBytes(name);
            if (Array.FindIndex(patterns, pattern => Glob.Matches(pattern, bytes)) is not (>= 0 and var index)) continue;
            found.AddRange(Reply.Bulk(Is(command[2 + index], name) ? command[2 + index] : bytes), Reply.Bulk($"{value}"));
        }

        return Reply.Map(found);
    }

    private (string Name, string[] Lines)[] Sections(string[] counts)
    {
        var (uptime, heap, cpu) = (time.GetElapsedTime(_startedAt), GC.GetTotalMemory(forceFullCollection: false), Environment.CpuUsage);
        return
        [
            ("Server",
            [
                $"redis_version:{RedisVersion}", "redis_mode:standalone", $"orleanskv_version:{OwnVersion}", $"orleanskv_node:{silo.Name}",
                $"os:{RuntimeInformation.OSDescription}", $"arch_bits:{8 * IntPtr.Size}", $"process_id:{Environment.ProcessId}",
                $"run_id:{_runId}", $"tcp_port:{options.Port}", $"uptime_in_seconds:{(long)uptime.TotalSeconds}",
                $"uptime_in_days:{uptime.Days}",
            ]),
            ("Clients", [$"connected_clients:{sessions.All().Length}", $"maxclients:{options.MaxConnections}", "blocked_clients:0"]),
            ("Memory",
            [
                $"used_memory:{heap}", $"used_memory_human:{heap / 1_048_576.0:0.00}M", $"used_memory_rss:{Environment.WorkingSet}",
                "maxmemory:0", "maxmemory_policy:noeviction",
            ]),
            ("Persistence", ["loading:0", "async_loading:0", "rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0"]),
            ("Stats",
            [
                $"total_connections_received:{sessions.Accepted}", $"total_commands_processed:{Volatile.Read(ref _commands)}",
                $"rejected_connections:{sessions.Rejected}", "evicted_keys:0",
            ]),
            ("Replication", ["role:master", "connected_slaves:0"]),
            ("CPU", [$"used_cpu_sys:{cpu.PrivilegedTime.TotalSeconds:0.000000}", $"used_cpu_user:{cpu.UserTime.TotalSeconds:0.000000}"]),
            ("Modules", []),
            ("Cluster", ["cluster_enabled:0"]),
            ("Keyspace", counts),
        ];
    }
}

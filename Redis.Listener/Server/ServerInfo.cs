using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using OrleansKv.Redis.Listener.Connections;
using OrleansKv.Redis.Listener.Keyspace;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Redis.Listener.Scripts;
using OrleansKv.Usage;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>INFO. A figure that the node does not have is left out.</summary>
internal sealed class ServerInfo(
    Sessions sessions, Permissions permissions, KeyspaceCommands keyspace, ILocalSiloDetails silo, RedisOptions options, TimeProvider time,
    ScriptCache scripts, ServerConfig config, IEvictionFigures eviction, ILogger<KeyStore> logger)
{
    private static readonly string? OwnVersion =
        typeof(ServerInfo).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

    private readonly string _runId = RandomNumberGenerator.GetHexString(40, lowercase: true);
    private readonly long _startedAt = time.GetTimestamp();
    private readonly RecentCounts _recent = new(() => keyspace.CountAllAsync(static _ => true), time, logger);
    private long _commands;

    /// <summary>Whether the command names the section, and so gets a count of its own.</summary>
    public static bool AsksForKeyspace(byte[][] command) => command.Any(static word => Is(word, "keyspace"));

    public void CountCommand()
    {
        Interlocked.Increment(ref _commands);
        RedisMeter.CountCommand();
    }

    public async Task<Reply> InfoAsync(Session session, byte[][] command)
    {
        var wantsAll = command.Length == 1 || command.Any(static word => OneOf(word, "default", "all", "everything") is not null);
        var counts = AsksForKeyspace(command) ? await keyspace.CountAllAsync(database => permissions.MayList(session, database))
            : wantsAll ? await _recent.GetAsync() : null;
        // Parsers need avg_ttl. In Redis too, it is 0 where nothing was sampled.
        var lines = counts?.Where(count => count.Keys > 0 && permissions.MayList(session, count.Database))
            .Select(static count => $"db{count.Database}:keys={count.Keys},expires={count.Expiring},avg_ttl=0");
        // An empty section would say that there are no keys.
        var sections = lines is null ? Sections(session) : [.. Sections(session), ("Keyspace", [.. lines])];
        var texts = sections.Where(section => wantsAll || command.Any(word => Is(word, section.Name)))
            .Select(static section => string.Join("\r\n", [$"# {section.Name}", .. section.Lines, ""]));
        return Reply.Verbatim(string.Join("\r\n", texts));
    }

    private (string Name, string[] Lines)[] Sections(Session session)
    {
        var (maxMemory, policy) = config.MemoryOf(session);
        var (uptime, heap, cpu) = (time.GetElapsedTime(_startedAt), GC.GetTotalMemory(forceFullCollection: false), Environment.CpuUsage);
        return
        [
            ("Server",
            [
                $"redis_version:{CommandTable.RedisVersion}", "redis_mode:standalone",
                $"orleanskv_version:{OwnVersion}", $"orleanskv_node:{silo.Name}",
                $"os:{RuntimeInformation.OSDescription}", $"arch_bits:{8 * IntPtr.Size}", $"process_id:{Environment.ProcessId}",
                $"run_id:{_runId}", $"tcp_port:{options.Port}", $"uptime_in_seconds:{(long)uptime.TotalSeconds}",
                $"uptime_in_days:{uptime.Days}",
            ]),
            ("Clients", [$"connected_clients:{sessions.All().Length}", $"maxclients:{options.MaxConnections}", "blocked_clients:0"]),
            ("Memory",
            [
                $"used_memory:{heap}", $"used_memory_human:{heap / 1_048_576.0:0.00}M", $"used_memory_rss:{Environment.WorkingSet}",
                $"maxmemory:{maxMemory}", $"maxmemory_policy:{policy}", $"number_of_cached_scripts:{scripts.Count}",
            ]),
            ("Persistence", ["loading:0", "async_loading:0", "rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0"]),
            ("Stats",
            [
                $"total_connections_received:{sessions.Accepted}", $"total_commands_processed:{Volatile.Read(ref _commands)}",
                $"rejected_connections:{sessions.Rejected}", $"evicted_keys:{eviction.EvictedKeys}",
            ]),
            ("Replication", ["role:master", "connected_slaves:0", "master_repl_offset:0"]),
            ("CPU", [$"used_cpu_sys:{cpu.PrivilegedTime.TotalSeconds:0.000000}", $"used_cpu_user:{cpu.UserTime.TotalSeconds:0.000000}"]),
            ("Modules", []),
            ("Cluster", ["cluster_enabled:0"]),
        ];
    }
}

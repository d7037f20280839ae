using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Table;

/// <summary>The commands that are refused, whatever their arguments. A command's row also stands for its subcommands.</summary>
internal static class RefusedRows
{
    public const string Modules = "OrleansKv loads no modules";

    public static readonly string[] ModulePrefixes = ["BF.", "CF.", "CMS.", "FT.", "GRAPH.", "JSON.", "TDIGEST.", "TOPK.", "TS."];

    /// <summary>Of later releases of Redis and Valkey.</summary>
    private static readonly string[] LaterCommands =
    [
        "DELEX", "DELIFEQ", "DIGEST", "HEXPIRE", "HEXPIREAT", "HEXPIRETIME", "HGETDEL", "HGETEX", "HPERSIST", "HPEXPIRE", "HPEXPIREAT",
        "HPEXPIRETIME", "HPTTL", "HSETEX", "HTTL", "MSETEX", "VADD", "VSIM", "WAITAOF", "XACKDEL", "XDELEX",
    ];

    public static readonly CommandSpec[] All =
    [
        .. Because("OrleansKv has access keys in place of ACL users",
            "acl|cat acl|deluser acl|dryrun acl|genpass acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users"),
        .. Because("OrleansKv stores and replicates each write before it answers",
            "bgrewriteaof bgsave failover lastsave psync replconf replicaof save slaveof sync"),
        .. Because("OrleansKv has no blocking commands",
            "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin client|unblock"),
        .. Because("OrleansKv does not track keys for client-side caching",
            "client|caching client|getredir client|tracking client|trackinginfo"),
        .. Because("OrleansKv is managed and monitored through its own settings, commands and metrics",
            "client|pause client|unpause config|resetstat config|rewrite latency lolwut "
            + "memory|doctor memory|malloc-stats memory|purge memory|stats monitor shutdown"),
        .. Because("OrleansKv does not use Redis' encodings or its dump format",
            "debug dump migrate object restore restore-asking"),
        .. Because("OrleansKv runs Lua by EVAL only, without functions or a debugger",
            "fcall fcall_ro script|debug "
            + "function|delete function|dump function|help function|kill function|list function|load function|restore function|stats"),
        .. Because("OrleansKv has no geo indexes",
            "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore"),
        .. Because(Modules, "module"),
        .. Because("OrleansKv cannot change two whole databases atomically", "swapdb"),
        .. Because("OrleansKv has no HyperLogLog",
            "pfadd pfcount pfdebug pfmerge pfselftest"),
        .. Because("OrleansKv has no streams",
            "xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim"),
    ];

    /// <summary>The name of a later release's command, or the pattern of a module's. Null for any other word.</summary>
    public static string? NameOfNewer(byte[] word)
    {
        var name = Operands.Echo(word);
        return Array.Find(ModulePrefixes, prefix => name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)) is { } module
            ? $"{module}*"
            : Operands.OneOf(word, LaterCommands);
    }

    private static IEnumerable<CommandSpec> Because(string reason, string names) =>
        names.Split(' ').Select(name => new CommandSpec(name, -1, "") { Kind = CommandKind.Refused, Refusal = reason });
}

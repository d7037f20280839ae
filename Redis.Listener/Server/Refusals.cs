using System.Collections.Immutable;
using System.Runtime.InteropServices;
using OrleansKv.Redis.Listener.Pipelines;
using OrleansKv.Traffic;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Server;

/// <summary>
/// Counts the commands that Redis would have run, and this node has refused. Many libraries swallow such an error, so the operator must
/// hear of it. The error's text may have keys in it, and is not kept. Safe on any thread.
/// </summary>
internal sealed class Refusals(ILogger<Refusals> logger) : IRefusedCommands
{
    public const string Unsupported = "not supported";

    /// <summary>By a part of the error.</summary>
    private static readonly (string Part, string Reason)[] Reasons =
    [
        ("ERR unknown command", Unsupported), ("ERR unknown subcommand", Unsupported), ("' is not supported", Unsupported),
        ("CROSSSLOT ", Unsupported), ("not allowed from script: ", Unsupported), ("ERR Unknown Redis command", Unsupported),
        ("ERR Command not allowed inside", Unsupported), ("OOM ", "quota or disk space"), ("ERR the key exceeds ", "limit of key size"),
        ($"exceeds {KeyBatch.MaxKeys} keys", "limit of keys"), ("ERR a transaction may use ", "limit of keys"),
        ("MaxValueBytes", "limit of value size"), (KeyBatch.TooLargeStart, "limit of transaction size"),
        ("MaxOutputBytes", "limit of reply size"), ("ERR the replies for one key", "limit of reply size"),
        ("ERR value is out of range, a reply", "limit of reply size"), ("ERR too much work ", "limit of work"),
        (" The script changed nothing.", "limit of scripts"), ("(Kv:Redis:Max", "limit of request size"),
        ("times Kv:", "limit of request size"), (StoreErrors.AbortedEnd, "limit of a command in it"),
    ];

    private readonly Dictionary<(string Command, string Reason), long> _counts = [];

    public ImmutableArray<RefusedCommand> Report()
    {
        lock (_counts)
        {
            return [.. _counts.OrderByDescending(static each => each.Value)
                .Select(static each => new RefusedCommand(each.Key.Command, each.Key.Reason, each.Value))];
        }
    }

    /// <summary>Takes an encoded reply that may have errors.</summary>
    public void Note(byte[][] command, byte[] reply)
    {
        for (ReadOnlySpan<byte> rest = reply; FailedWrites.NextError(ref rest) is { } error;)
        {
            if (ReasonOf(error) is not { } reason || IsProbe(command)) continue;
            var name = NameOf(command);
            bool isFirst;
            lock (_counts) isFirst = ++CollectionsMarshal.GetValueRefOrAddDefault(_counts, (name, reason), out _) == 1;
            RedisMeter.Refusals.Add(1, reason == Unsupported ? "unsupported" : "limit");
            if (isFirst) logger.CommandRefused(name, reason);
        }
    }

    /// <summary>A fault is no refusal, and a barrier only repeats an earlier error.</summary>
    private static string? ReasonOf(string error) => error.Split(' ', 2)[0] is "ERR" or "OOM" or "CROSSSLOT"
        ? Array.Find(Reasons, each => error.Contains(each.Part, StringComparison.Ordinal)).Reason
        : null;

    /// <summary>Clients send these when they connect, to learn what the server is.</summary>
    private static bool IsProbe(byte[][] command) => Is(command[0], "sentinel")
        || (command.Length > 1 && OneOf(command[0], "client", "module") is not null
            && OneOf(command[1], "maint_notifications", "capa", "list") is not null);

    private static string NameOf(byte[][] command)
    {
        if ((CommandTable.RowOf(command) ?? CommandTable.Named(command[0])) is { } row)
            return row.Name.Replace('|', ' ').ToUpperInvariant();
        // Any other word might be a secret that was typed in the wrong place.
        return RefusedRows.NameOfNewer(command[0]) ?? "(unknown)";
    }
}

using System.Security.Cryptography;
using System.Text;
using OrleansKv.Redis.Listener.Connections;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Listener.Pipelines;

/// <summary>Which commands and replies count for a <see cref="WriteBarrier"/>.</summary>
internal static class FailedWrites
{
    private const int MaxErrorBytes = 512;

    private static readonly string[] StoreErrorStarts =
    [
        "UNAVAILABLE ", "UNKNOWN ", "OOM ", "NOTWRITABLE ", "CROSSSLOT ", "ERR the key exceeds ", "ERR too much work ",
        $"ERR {KeyBatch.TooLargeStart}", "ERR a transaction may use ", "ERR the replies for one key ",
    ];

    private static readonly string[] StoreErrorParts =
        ["Kv:", "(MaxValueBytes)", StoreErrors.AbortedEnd, Encoding.ASCII.GetString(ScriptRun.StoppedEnd).Trim()];

    /// <summary>Takes null for a command that the table has refused.</summary>
    public static bool MayWrite(ParsedCommand? parsed, byte[][] command)
    {
        // An unknown command may be a write of a later Redis. But clients send these few on their own, to learn what the server is.
        if ((parsed?.Spec ?? CommandTable.Named(command[0])) is not { Refusal: null } row)
            return OneOf(command[0], "sentinel", "module", "debug") is null;
        return row.IsWrite ? parsed?.Needs != CommandNeeds.Read : row.MayWrite || CommandGroups.IsPublish(row);
    }

    /// <summary>Whether the cause is a fault or a limit of the store. The error of a configurable limit names its setting.</summary>
    public static bool IsOfStore(string error) =>
        Array.Exists(StoreErrorStarts, start => error.StartsWith(start, StringComparison.Ordinal))
        || Array.Exists(StoreErrorParts, part => error.Contains(part, StringComparison.Ordinal));

    /// <summary>Takes the next error off an encoded reply. EXEC and scripts answer with errors inside arrays.</summary>
    public static string? NextError(ref ReadOnlySpan<byte> rest)
    {
        while (rest.IndexOf("\r\n"u8) is > 0 and var end)
        {
            var type = (char)rest[0];
            var line = rest[1..end];
            rest = rest[(end + 2)..];
            if (type == '-') return Encoding.UTF8.GetString(line[..Math.Min(line.Length, MaxErrorBytes)]);
            if (type is '$' or '=' && Integer(line) is >= 0 and var length) rest = rest[((int)length + 2)..];
        }

        return null;
    }

    /// <summary>The same text for EVAL and EVALSHA of one script with the same arguments. Null for other commands.</summary>
    public static string? ScriptCallOf(byte[][] command)
    {
        if (command.Length < 3 || OneOf(command[0], "eval", "evalsha") is not { } name) return null;
        using var arguments = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var argument in command.AsSpan(2))
        {
            arguments.AppendData(BitConverter.GetBytes(argument.Length));
            arguments.AppendData(argument);
        }

        var script = name == "eval" ? ScriptSource.Sha1Of(command[1]) : Echo(command[1]).ToLowerInvariant();
        return script + Convert.ToBase64String(arguments.GetCurrentHash());
    }
}

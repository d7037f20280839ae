using System.Text;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Text.Operands;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>Checks and runs the commands that one script calls.</summary>
internal sealed class ScriptHost(ScriptCall call, WorkingKeys keys, CommandContext context, LuaLimits limits)
{
    private const int MaxMessages = 1_024;

    private int _database = call.Database;
    private long _messageBytes;

    /// <summary>The protocol of the replies that the script sees.</summary>
    public bool IsResp3 { get; set; }

    public long FirstTime { get; private set; }

    public List<byte[]> Messages { get; } = [];

    /// <summary>The channels belong to database 0.</summary>
    public bool Allows(CommandSpec row, byte[][] command) =>
        ((CommandNeeds)call.Rights[row.Run is null && row.Flags.Contains("pubsub") ? 0 : _database])
        .HasFlag(row.Accepts(command.Length) ? row.Needs(command) : row.UsualNeeds())
        && (row.TargetDatabase(command, keys.Databases) is not { } other || ((CommandNeeds)call.Rights[other]).HasFlag(CommandNeeds.Write));

    /// <summary>Returns the encoded reply. What only Redis would have run stops the script, even in <c>redis.pcall</c>.</summary>
    public byte[] Run(LuaSandbox lua, byte[][] command)
    {
        try
        {
            var row = Check(command);
            if (row.Run is not null) return RunOnKey(lua, row, command);
            return RunWithoutKey(row.Name, command)?.Encode(IsResp3) ?? throw new ScriptStoppedException(
                $"ERR This Redis command is not allowed from script: {row.Refusal ?? $"'{row.Name}' is not about one key"}.");
        }
        catch (CommandException refused)
        {
            return refused.Reply.Encode(IsResp3);
        }
    }

    private CommandSpec Check(byte[][] command)
    {
        const string Unknown = "ERR Unknown Redis command called from script";
        if (CommandTable.RowOf(command) is not { } row)
            throw RefusedRows.NameOfNewer(command[0]) is null ? new CommandException(Unknown) : new ScriptStoppedException($"{Unknown}.");
        if (!row.Accepts(command.Length)) throw new CommandException("ERR Wrong number of args calling Redis command from script");
        if (row.Flags.Contains("noscript")) throw new CommandException("ERR This Redis command is not allowed from script");
        if (!Allows(row, command)) throw new CommandException($"NOPERM this user has no permissions to run the '{row.Name}' command");
        if (call.IsReadOnly && (row.IsWrite || row.Name is "publish" or "spublish"))
            throw new CommandException("ERR Write commands are not allowed from read-only scripts.");
        return row;
    }

    private byte[] RunOnKey(LuaSandbox lua, CommandSpec row, byte[][] command)
    {
        if ((call.Ban == ScriptBan.Writes && !KeyCommands.OnlyRead([command]))
            || (call.Ban == ScriptBan.Growth && KeyCommands.MayGrow([command])))
            throw new ScriptStoppedException(Encoding.Latin1.GetString(call.BanReason));

        keys.Budget.Restrict(limits.Steps - lua.StepsUsed, limits.MemoryBytes / 4);
        var steps = keys.Budget.Steps;
        var reply = keys.Run(row, command, _database, context with { IsResp3 = IsResp3, IsInScript = true });
        lua.Spend(steps - keys.Budget.Steps);
        // One value has a limit of its own, which may be the higher one.
        if (keys.Budget.IsExceeded || (row.IsWrite && keys.Count > 1 && keys.ChangedBytes > limits.MemoryBytes + context.MaxValueBytes))
            throw new ScriptStoppedException($"ERR '{row.Name}' exceeded the script's limit of steps or memory.") { IsOverLimit = true };
        return LimitErrors.Has(reply)
            ? throw new ScriptStoppedException($"{Encoding.Latin1.GetString(reply.AsSpan(1..^2))}.")
            : reply;
    }

    private Reply? RunWithoutKey(string name, byte[][] command) => name switch
    {
        "ping" when command.Length > 2 => throw ArityError(name),
        "ping" or "echo" => command.Length == 2 ? Reply.Bulk(command[1]) : Reply.Simple("PONG"),
        "time" => Time(),
        "select" => Select(Integer(command[1])),
        "publish" or "spublish" => Publish(command),
        "info" when command.Length == 1 || command.Any(word => OneOf(word, "server", "default", "all", "everything") is not null) =>
            Reply.Verbatim($"# Server\r\nredis_version:{CommandTable.RedisVersion}\r\nredis_mode:standalone\r\n"),
        "info" => Reply.Verbatim(""),
        _ => null,
    };

    private Reply Time()
    {
        var now = context.Clock?.Invoke() ?? context.Now * 1_000;
        if (FirstTime == 0) FirstTime = now;
        return Reply.Array(Reply.Bulk(Digits(now / 1_000_000)), Reply.Bulk(Digits(now % 1_000_000)));
    }

    private Reply Select(long index)
    {
        _database = index >= 0 && index < call.Rights.Length ? (int)index : throw new CommandException("ERR DB index is out of range");
        return Reply.Ok;
    }

    /// <summary>The message goes out after the commit, so nobody has received it yet.</summary>
    private Reply Publish(byte[][] command)
    {
        if (command[1].Length > CommandTable.MaxChannelBytes)
            throw new ScriptStoppedException($"ERR The channel's name exceeds {CommandTable.MaxChannelBytes} bytes.");
        if (Messages.Count == MaxMessages * command.Length || (_messageBytes += command[2].Length) > context.MaxValueBytes)
            throw new ScriptStoppedException($"ERR The script exceeds {MaxMessages} messages, or {context.MaxValueBytes} bytes of them.");
        Messages.AddRange(command);
        return Reply.Integer(0);
    }
}

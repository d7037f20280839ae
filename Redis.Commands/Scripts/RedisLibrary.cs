using System.Text;
using OrleansKv.Redis.Commands.Lua;
using OrleansKv.Redis.Commands.Lua.Values;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>The table <c>redis</c> of scripts.</summary>
internal static class RedisLibrary
{
    private const int CallSteps = 100, NumberSteps = 40;

    /// <summary>An error is an exception, which takes as long as thousands of steps.</summary>
    private const int ErrorSteps = 2_000;

    private const string BadReply = "ERR wrong number or type of arguments";

    private static readonly Version Version = new(CommandTable.RedisVersion);

    public static readonly LuaTable Globals = LuaGlobals.With(("redis", LuaTable.Library(
        ("call", new LuaNative(static call => Call(call, expectsErrors: false))),
        ("pcall", new LuaNative(static call => Call(call, expectsErrors: true))),
        ("error_reply", new LuaNative(ErrorReply)),
        ("status_reply", new LuaNative(StatusReply)),
        ("sha1hex", new LuaNative(Sha1Hex)),
        ("log", new LuaNative(Log)),
        ("setresp", new LuaNative(SetResp)),
        ("set_repl", new LuaNative(SetRepl)),
        ("acl_check_cmd", new LuaNative(CheckRights)),
        ("replicate_commands", new LuaNative(static _ => true)),
        ("breakpoint", new LuaNative(static _ => false)),
        ("debug", new LuaNative(static call => call.Return())),
        ("LOG_DEBUG", 0), ("LOG_VERBOSE", 1), ("LOG_NOTICE", 2), ("LOG_WARNING", 3),
        ("REPL_NONE", 0), ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3),
        ("REDIS_VERSION", CommandTable.RedisVersion),
        ("REDIS_VERSION_NUM", (Version.Major << 16) | (Version.Minor << 8) | Version.Build))));

    private static ScriptHost HostOf(LuaCall call) => (ScriptHost)call.Lua.Host!;

    private static LuaError Error(LuaCall call, string text) => new(CallReply.Field(call.Lua, "err", text));

    private static LuaValue Call(LuaCall call, bool expectsErrors)
    {
        if (CheckArguments(call) is { } bad) return expectsErrors ? CallReply.Field(call.Lua, "err", bad) : throw Error(call, bad);
        ReadOnlySpan<byte> reply = HostOf(call).Run(call.Lua, CommandOf(call));
        var isError = reply[0] == '-';
        if (isError) call.Lua.Spend(ErrorSteps);
        var value = CallReply.Read(call.Lua, ref reply);
        return isError && !expectsErrors ? throw new LuaError(value) : value;
    }

    private static string? CheckArguments(LuaCall call)
    {
        call.Lua.Spend(CallSteps + (call.Count * Budget.Element));
        for (var i = 1; i <= call.Count; i++)
            if (!call[i].IsNumber && call[i].String is null) return "ERR Lua redis lib command arguments must be strings or integers";
        return call.Count == 0 ? "ERR Please specify at least one argument for this redis lib call" : null;
    }

    private static byte[][] CommandOf(LuaCall call)
    {
        // Before the copies are made: one long string may be passed thousands of times.
        var (command, bytes) = (new byte[call.Count][], 0L);
        for (var i = 1; i <= call.Count; i++) bytes += call[i].String?.Length ?? 0;
        call.Lua.Allocate(bytes);
        for (var i = 1; i <= call.Count; i++)
        {
            call.Lua.Spend(call[i].String?.Length / Budget.BytesInStep ?? NumberSteps);
            command[i - 1] = call[i].String is { } text ? Encoding.Latin1.GetBytes(text) : Floats.Format(call[i].Number);
        }
        return command;
    }

    private static LuaValue ErrorReply(LuaCall call)
    {
        if (call.Count != 1 || call[1].String is not { } text) return CallReply.Field(call.Lua, "err", BadReply);
        var line = ScriptReply.LineOf(text);
        call.Lua.Spend(NumberSteps + (line.Length / 4));
        var words = line[(line.StartsWith('-') ? 1 : 0)..].Split(' ', 2);
        var error = $"{(words.Length == 2 ? words[0] : "ERR")} {words[^1].Trim('\r', '\n')}";
        return CallReply.Field(call.Lua, "err", call.Lua.NewString(Encoding.Latin1.GetBytes(error)));
    }

    private static LuaValue StatusReply(LuaCall call) => call.Count == 1 && call[1].String is not null
        ? CallReply.Field(call.Lua, "ok", call[1])
        : CallReply.Field(call.Lua, "err", BadReply);

    private static LuaValue Sha1Hex(LuaCall call)
    {
        var text = call.Count == 1 ? call[1].Text ?? "" : throw Error(call, "ERR wrong number of arguments");
        call.Lua.Spend((2 * CallSteps) + (text.Length / 2));
        call.Lua.Allocate(text.Length);
        return call.Lua.NewString(Encoding.Latin1.GetBytes(ScriptSource.Sha1Of(Encoding.Latin1.GetBytes(text))));
    }

    /// <summary>Writes nothing: the text may hold keys and values, which a node never logs.</summary>
    private static LuaValue Log(LuaCall call)
    {
        if (call.Count < 2) throw Error(call, "ERR redis.log() requires two arguments or more.");
        var level = call.Lua.ToNumber(call[1]) ?? throw Error(call, "ERR First argument must be a number (log level).");
        return level is > -1 and < 4 ? call.Return() : throw Error(call, "ERR Invalid debug level.");
    }

    private static LuaValue SetResp(LuaCall call)
    {
        var version = call.Count == 1 ? call.Lua.ToNumber(call[1]) : throw Error(call, "ERR redis.setresp() requires one argument.");
        HostOf(call).IsResp3 = version is >= 2 and < 4 ? version >= 3 : throw Error(call, "ERR RESP version must be 2 or 3.");
        return call.Return();
    }

    /// <summary>Changes nothing: all replicas store the same state.</summary>
    private static LuaValue SetRepl(LuaCall call)
    {
        if (call.Count != 1) throw Error(call, "ERR redis.set_repl() requires two arguments.");
        return call.Lua.ToNumber(call[1]) is null or (> -1 and < 4)
            ? call.Return()
            : throw Error(call, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }

    private static LuaValue CheckRights(LuaCall call)
    {
        var command = CheckArguments(call) is { } bad ? throw Error(call, bad) : CommandOf(call);
        var row = CommandTable.RowOf(command) ?? throw Error(call, "ERR Invalid command passed to redis.acl_check_cmd()");
        return HostOf(call).Allows(row, command);
    }
}

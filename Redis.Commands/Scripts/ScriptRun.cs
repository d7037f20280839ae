using System.Text;
using OrleansKv.Redis.Commands.Lua;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>One run of a script. It has no effect: the caller takes its reply, values and messages, or drops them.</summary>
internal sealed class ScriptRun
{
    private const int StartSteps = 200;

    private readonly ScriptHost _host;
    private ulong _random;

    /// <summary>With the call's key alone. Any other stops the script, and is then <see cref="WorkingKeys.Wanted"/>.</summary>
    public ScriptRun(ScriptCall call, StoredValue? value, CommandContext context, LuaLimits limits)
        : this(key => key == call.Key ? value : throw new ScriptStoppedException("ERR It needs another key."), call, context, limits)
    {
    }

    public ScriptRun(Func<ScriptKey, StoredValue?> read, ScriptCall call, CommandContext context, LuaLimits limits)
    {
        Keys = new(read, call.Rights.Length, new(context.MaxValueBytes));
        (_host, _random) = (new(call, Keys, context, limits), (ulong)call.Seed);
        var lua = new LuaSandbox(RedisLibrary.Globals, limits, NextRandom, _host) { Cancellation = context.Stop?.Token ?? default };
        try
        {
            Reply = Run(lua, call, context.IsResp3, limits);
        }
        catch (CommandException refused)
        {
            Reply = refused.Reply.Encode(context.IsResp3);
        }
        catch (Exception exception) when (exception is LuaLimitException or ScriptStoppedException or OperationCanceledException)
        {
            (IsStopped, IsOverLimit) = (true, exception is LuaLimitException or ScriptStoppedException { IsOverLimit: true });
            Reply = Stopped(exception switch
            {
                LuaLimitException => $"ERR {exception.Message.TrimEnd('.')}.",
                OperationCanceledException => context.Stop!.Reason,
                _ => exception.Message,
            });
        }
        Steps = lua.StepsUsed;
    }

    /// <summary>How the reply of a stopped script ends.</summary>
    public static ReadOnlySpan<byte> StoppedEnd => " The script changed nothing.\r\n"u8;

    public WorkingKeys Keys { get; }

    public byte[] Reply { get; }

    public long Steps { get; }

    /// <summary>Whether its changes are to be dropped. After an ordinary error they stay, as in Redis.</summary>
    public bool IsStopped { get; }

    public bool IsOverLimit { get; }

    public long FirstTime => _host.FirstTime;

    /// <summary>The three arguments of each PUBLISH.</summary>
    public IReadOnlyList<byte[]> Messages => IsStopped ? [] : _host.Messages;

    public static bool IsStop(byte[] reply) => reply is [(byte)'-', ..] && reply.AsSpan().EndsWith(StoppedEnd);

    public static byte[] Stopped(string reason) => [.. ErrorOf(reason).AsSpan(..^2), .. StoppedEnd];

    /// <summary>If the batch has no room for the reply and the messages, returns the error that takes the place of the run.</summary>
    public byte[]? SpendOnReply(Budget budget)
    {
        try
        {
            budget.BeginCommand();
            budget.SpendOnReply(Reply.Length + Messages.Sum(static part => 32L + part.Length));
            return null;
        }
        catch (CommandException refused)
        {
            return Stopped($"{refused.Message}.");
        }
    }

    private static byte[] ErrorOf(string text) => Commands.Reply.Error(Encoding.Latin1.GetBytes(text)).Encode(isResp3: false);

    private static LuaTable TableOf(LuaSandbox lua, ReadOnlySpan<byte[]> strings)
    {
        var table = lua.NewTable(strings.Length);
        for (var i = 0; i < strings.Length; i++) table[i + 1] = lua.NewString(strings[i]);
        return table;
    }

    private byte[] Run(LuaSandbox lua, ScriptCall call, bool isResp3, LuaLimits limits)
    {
        lua.Cancellation.ThrowIfCancellationRequested();
        lua.Spend(StartSteps + ((long)call.Source.Length * ScriptSource.StepsPerByte) + LuaCompiler.StepsOfJumps(call.Source));
        var chunk = ScriptSource.Compile(call.Source);
        if (call is { Ban: not ScriptBan.None, IsReadOnly: false } && ScriptSource.FlagsOf(call.Source) is { } flags
            && (call.Ban == ScriptBan.Writes || !flags.Contains("allow-oom")))
            throw new ScriptStoppedException(Encoding.Latin1.GetString(call.BanReason));
        lua.SetGlobal("KEYS", TableOf(lua, call.Arguments.AsSpan(..call.KeyCount)));
        lua.SetGlobal("ARGV", TableOf(lua, call.Arguments.AsSpan(call.KeyCount..)));
        try
        {
            var result = lua.Run(chunk);
            return new ScriptReply(lua, isResp3, _host.IsResp3, limits.MemoryBytes / 4).Of(result);
        }
        // Lua has the same limit of the stack, and lets a script catch it. So that comes as an ordinary error.
        catch (LuaError error) when (error.IsLimit || error.Value.String?.EndsWith(" stack overflow", StringComparison.Ordinal) == true)
        {
            throw new ScriptStoppedException($"ERR {ScriptReply.LineOf(error.Value.ToString())}.");
        }
        catch (LuaError error)
        {
            var text = error.Value.Table is { } table
                ? ScriptReply.LineOf(table["err"].Text ?? "ERR unknown error")
                : $"ERR {ScriptReply.LineOf(error.Value.ToString())}";
            return ErrorOf($"{text} script: {ScriptSource.Sha1Of(call.Source)}, on {error.Chunk}:{error.Line}.");
        }
    }

    /// <summary>SplitMix64. The 32 bits that seed <see cref="Random"/> would make two runs alike too often.</summary>
    private double NextRandom()
    {
        var bits = _random += 0x9E3779B97F4A7C15;
        bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
        bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
        return ((bits ^ (bits >> 31)) >> 11) / (double)(1UL << 53);
    }
}

/// <summary>Ends a script and drops its changes. The script cannot catch it.</summary>
internal sealed class ScriptStoppedException(string message) : Exception(message)
{
    public bool IsOverLimit { get; init; }
}

using System.Runtime.CompilerServices;
using System.Text;
using OrleansKv.Redis.Commands.Lua.Codecs;
using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Libraries;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Runtime;

/// <summary>One run of a script. Runs share only compiled code and read-only libraries.</summary>
internal sealed partial class LuaSandbox
{
    private readonly LuaTable _globals;
    private readonly LuaThread _main;
    private PatternCache? _patterns;

    // The deepest recursion of a library since the last caught error.
    private int _deepest;

    /// <param name="globals">From <see cref="LuaGlobals.With"/>.</param>
    /// <param name="limits">They also cover the tables and strings that the host makes and reads.</param>
    /// <param name="random">Gives numbers from 0 to below 1.</param>
    /// <param name="host">For the host's own functions.</param>
    public LuaSandbox(LuaTable globals, LuaLimits limits, Func<double> random, object? host = null)
    {
        // A coroutine that runs is reached through the call that resumed it.
        Meter = new(limits, count => count.AddAll([_globals, _main, _patterns]));
        (Random, Host) = (random, host);
        Current = _main = Meter.Add(new LuaThread(Meter) { Status = LuaStatus.Running });
        _globals = globals.Copy(Meter);
        SetGlobal("_G", _globals);
    }

    public object? Host { get; }

    public CancellationToken Cancellation { get => Meter.Cancellation; init => Meter.Cancellation = value; }

    public LuaMeter Meter { get; }

    public LuaThread Current { get; private set; }

    public bool IsInCoroutine => Current != _main;

    public Func<double> Random { get; set; }

    public JsonSettings Json => field ??= new();

    public PatternCache Patterns => _patterns ??= Meter.Add(new PatternCache(Meter));

    public long StepsUsed => Meter.StepsUsed;

    public void SetGlobal(string name, LuaValue value)
    {
        _globals.IsReadOnly = false;
        _globals[name] = value;
        _globals.IsReadOnly = true;
    }

    /// <summary>Returns the script's first result. Throws <see cref="LuaError"/> or <see cref="LuaLimitException"/>.</summary>
    public LuaValue Run(LuaChunk chunk)
    {
        Meter.BeginRun();
        try
        {
            return Call(Load(chunk));
        }
        catch (LuaError error)
        {
            var frame = Current.ChunkOf(Current.Frame) is null ? Current.Frame.Caller : Current.Frame;
            (error.Chunk, error.Line) = Current.ChunkOf(frame) is { } failed ? (failed.Name, failed.LineAt(frame!.Pc)) : ("=[C]", -1);
            throw;
        }
        catch (OutOfMemoryException)
        {
            throw new LuaLimitException("the node has no memory left for the script");
        }
        finally
        {
            Meter.EndRun();
        }
    }

    public LuaClosure Load(LuaChunk chunk) =>
        Meter.Add(new LuaClosure(chunk, [Meter.Add(new LuaUpvalue(null, 0) { Value = _globals })]), chunk.Bytes);

    public void Spend(long steps) => Meter.Spend(steps);

    public void Allocate(long bytes) => Meter.Allocate(bytes);

    /// <summary>Call it at each level of a recursion in C#, where a stack overflow would end the process.</summary>
    public void Descend(int depth)
    {
        Spend(2);
        _deepest = Math.Max(_deepest, depth);
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack()) throw new LuaLimitException("the script caused a stack overflow");
    }

    public LuaTable NewTable(int arraySize = 0, int hashSize = 0)
    {
        var table = Meter.Add(new LuaTable(Meter), 24);
        table.Resize(arraySize, hashSize);
        return table;
    }

    public LuaNative NewFunction(Func<LuaCall, LuaValue> body, params LuaValue[] captured) =>
        Meter.Add(new LuaNative(body, captured), LuaNative.DelegateBytes);

    public string NewString(ReadOnlySpan<byte> bytes)
    {
        Allocate(MemoryCount.OfString(bytes.Length));
        return Encoding.Latin1.GetString(bytes);
    }

    public string NewString(ReadOnlySpan<char> first, ReadOnlySpan<char> second = default)
    {
        Allocate(MemoryCount.OfString((long)first.Length + second.Length));
        return string.Concat(first, second);
    }

    public string? ToText(LuaValue value)
    {
        if (!value.IsNumber) return value.String;
        Spend(LuaNumbers.FormatSteps(value.Number));
        var text = LuaNumbers.Format(value.Number);
        Allocate(MemoryCount.OfString(text.Length));
        return text;
    }

    public double? ToNumber(LuaValue value)
    {
        if (value.IsNumber) return value.Number;
        if (value.String is not { } text) return null;
        Spend(LuaNumbers.ParseSteps(text));
        return LuaNumbers.Parse(text);
    }

    /// <summary>An error with the position of the current function, or of its caller at the given level.</summary>
    public LuaError Error(ReadOnlySpan<char> message, int level = 0)
    {
        var frame = Current.Frame;
        for (; level > 0 && frame.Caller is not null; frame = frame.Caller, Spend(1)) level -= 1 + frame.TailCalls;
        var position = level == 0 && Current.ChunkOf(frame) is { } chunk ? LuaChunk.Position(chunk.Name, chunk.LineAt(frame.Pc)) : "";
        return new(NewString(position, message));
    }
}

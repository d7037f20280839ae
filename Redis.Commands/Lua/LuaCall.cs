using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua;

/// <summary>The arguments and results of a native function. Arguments count from 1.</summary>
internal readonly struct LuaCall(LuaSandbox lua, int slot, int count)
{
    /// <summary>How many arguments and results Lua 5.1 allows a function such as <c>unpack</c>.</summary>
    public const int MaxValues = 8000;

    public LuaSandbox Lua => lua;

    public int Count => count;

    public Span<LuaValue> Results => lua.Current.Stack.AsSpan((slot + count + 1)..lua.Current.Top);

    public LuaValue this[int index] => index <= count ? lua.Current.Stack[slot + index] : default;

    public ReadOnlySpan<LuaValue> From(int index) => index > count ? [] : lua.Current.Stack.AsSpan(slot + index, count - index + 1);

    public LuaValue Any(int index) => index <= count ? this[index] : throw BadArgument(index, "value expected");

    public string String(int index) => lua.ToText(this[index]) ?? throw Expected(index, "string");

    public string String(int index, string fallback) => this[index].IsNil ? fallback : String(index);

    public double Number(int index) => lua.ToNumber(this[index]) ?? throw Expected(index, "number");

    public long Long(int index) => LuaNumbers.ToSigned(Number(index));

    public long Long(int index, long fallback) => this[index].IsNil ? fallback : Long(index);

    public int Int(int index) => (int)Long(index);

    public int Int(int index, int fallback) => (int)Long(index, fallback);

    public LuaTable Table(int index) => this[index].Table ?? throw Expected(index, "table");

    public LuaValue Function(int index) => this[index].Type == LuaType.Function ? this[index] : throw Expected(index, "function");

    public void Push(LuaValue result) => lua.Current.Push(result);

    public LuaValue Pop() => lua.Current.Stack[--lua.Current.Top];

    /// <summary>The function's results are what it has pushed, followed by these.</summary>
    public LuaValue Return(params ReadOnlySpan<LuaValue> results)
    {
        lua.Current.Push(results);
        return LuaValue.Pushed;
    }

    public LuaError Error(string message) => lua.Error(message, level: 1);

    public LuaError Expected(int index, string type) =>
        BadArgument(index, $"{type} expected, got {(index <= count ? this[index].TypeName : "no value")}");

    public LuaError BadArgument(int index, string reason)
    {
        var caller = lua.Current.Frame.Caller!;
        var (kind, name) = lua.Current.ChunkOf(caller)?.DescribeCallee(caller.Pc, lua.Meter) ?? ("", "?");
        if (kind == "method" && --index == 0) return Error($"calling '{name}' on bad self ({reason})");
        return Error($"bad argument #{index} to '{name}' ({reason})");
    }
}

using OrleansKv.Redis.Commands.Lua.Compiler;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>The global functions.</summary>
internal static class BaseLibrary
{
    private const int MaxHandlerCalls = 20;

    private static readonly LuaNative Next = new(static call =>
        call.Table(1).Next(call[2]) is var (key, value) ? call.Return(key, value) : default);

    private static readonly LuaNative NextIndex = new(static call =>
        call.Int(2) + 1 is var index && call.Table(1)[index] is { IsNil: false } value ? call.Return(index, value) : call.Return());

    public static (string, LuaValue)[] Members { get; } =
    [
        ("_VERSION", "Lua 5.1"),
        ("next", Next),
        Function("pairs", static call => call.Return(Next, call.Table(1), default)),
        Function("ipairs", static call => call.Return(NextIndex, call.Table(1), 0)),
        Function("type", static call => call.Any(1).TypeName),
        Function("tostring", ToText),
        Function("tonumber", static call => ToNumber(call) ?? default(LuaValue)),
        Function("select", Select),
        Function("unpack", Unpack),
        Function("rawequal", static call => call.Lua.AreSame(call.Any(1), call.Any(2))),
        Function("rawget", static call => call.Table(1)[call.Any(2)]),
        Function("rawset", RawSet),
        Function("getmetatable", static call =>
            LuaSandbox.Metamethod(call.Any(1), "__metatable") is { IsNil: false } shown ? shown : LuaSandbox.MetatableOf(call[1])),
        Function("setmetatable", SetMetatable),
        Function("assert", static call => call.Any(1).IsTrue
            ? call.Return(call.From(1))
            : throw call.Lua.Error(LuaNumbers.UntilZero(call.String(2, "assertion failed!")), level: 1)),
        Function("error", static call =>
            throw (call.Int(2, 1) is > 0 and var level && call[1].Text is { } text ? call.Lua.Error(text, level) : new(call[1]))),
        Lacking("getfenv"), Lacking("setfenv"), Lacking("newproxy"),
        Function("pcall", ProtectedCall),
        Function("xpcall", CallWithHandler),
        Function("loadstring", static call => Compile(call, call.String(1), call.String(2, call.String(1)))),
        Function("load", Load),
        Function("collectgarbage", CollectGarbage),
        Function("gcinfo", static call => call.Lua.Meter.Bytes / 1024),
    ];

    private static LuaValue ToText(LuaCall call) => LuaSandbox.Metamethod(call.Any(1), "__tostring") is { IsNil: false } handler
        ? call.Lua.Call(handler, call[1])
        : call.Lua.ToText(call[1]) ?? call.Lua.NewString(call[1].ToString());

    private static double? ToNumber(LuaCall call)
    {
        var radix = call.Int(2, 10);
        if (radix == 10) return call.Lua.ToNumber(call.Any(1));
        call.Lua.Spend(call.String(1).Length);
        if (radix is < 2 or > 36) throw call.BadArgument(2, "base out of range");
        var text = LuaNumbers.UntilZero(call.String(1)).Trim(LuaNumbers.Spaces);
        var digits = text is ['+' or '-', ..] ? text[1..] : text;
        if (radix == 16 && digits is ['0', 'x' or 'X', ..]) digits = digits[2..];
        var (number, overflow) = (UInt128.Zero, UInt128.One << 64);
        foreach (var symbol in digits)
        {
            var digit = char.IsAsciiDigit(symbol) ? symbol - '0' : char.IsAsciiLetter(symbol) ? (symbol | 32) - 'a' + 10 : radix;
            if (digit >= radix) return null;
            number = UInt128.Min(number * (uint)radix + (uint)digit, overflow);
        }
        return digits.IsEmpty ? null : number == overflow ? ulong.MaxValue : (ulong)(text[0] == '-' ? -number : number);
    }

    private static LuaValue Select(LuaCall call)
    {
        if (call[1].String is ['#', ..]) return call.Count - 1;
        var index = call.Int(1);
        index = index < 0 ? call.Count + index : Math.Min(index, call.Count);
        return index < 1 ? throw call.BadArgument(1, "index out of range") : call.Return(call.From(index + 1));
    }

    private static LuaValue Unpack(LuaCall call)
    {
        var table = call.Table(1);
        long first = call.Int(2, 1), last = call.Int(3, table.Length);
        if (last - first + call.Count >= LuaCall.MaxValues) throw call.Error("too many results to unpack");
        for (var i = first; i <= last; i++) call.Push(table[i]);
        return call.Return();
    }

    private static (string, LuaValue) Lacking(string name) =>
        Function(name, _ => throw new LuaError($"'{name}' is not supported") { IsLimit = true });

    private static LuaValue RawSet(LuaCall call)
    {
        call.Table(1)[call.Any(2)] = call.Any(3);
        return call[1];
    }

    private static LuaValue SetMetatable(LuaCall call)
    {
        var table = call.Table(1);
        if (call.Count < 2 || call[2].Type is not (LuaType.Nil or LuaType.Table)) throw call.BadArgument(2, "nil or table expected");
        if (!LuaSandbox.Metamethod(table, "__metatable").IsNil) throw call.Error("cannot change a protected metatable");
        table.Metatable = table.IsReadOnly ? throw new LuaError(LuaTable.ReadOnly) : call[2].Table;
        return table;
    }

    private static LuaValue ProtectedCall(LuaCall call)
    {
        call.Push(true);
        if (call.Lua.TryCall(call.From(1))) return call.Return();
        call.Results[0] = false;

        // Redis 7 raises the errors of commands as tables, but scripts that catch them expect the text.
        if (call.Results[1].Table is not { } error) return call.Return();
        var text = call.Lua.Index(error, "err");
        if (text.IsText) call.Pop();
        return call.Return(text);
    }

    private static LuaValue CallWithHandler(LuaCall call)
    {
        var handler = call.Any(2);
        call.Push(true);
        if (call.Lua.TryCall(call[1])) return call.Return();

        // The handler also gets its own errors. They stay on the stack, where their memory counts.
        LuaValue result = "error in error handling";
        for (var errors = 1; errors <= MaxHandlerCalls && handler.Type == LuaType.Function; errors++)
        {
            if (!call.Lua.TryCall(handler, call.Results[errors])) continue;
            result = call.Results[(errors + 1)..] is [var first, ..] ? first : default;
            break;
        }
        call.Lua.Current.Top -= call.Results.Length;
        return call.Return(false, result);
    }

    private static LuaValue Load(LuaCall call)
    {
        var (name, reader, source) = (call.String(2, "=(load)"), call.Function(1), new LuaBuffer(call.Lua));
        while (call.Lua.TryCall(reader))
        {
            var part = call.Results is [var first, ..] ? first : default;
            call.Lua.Current.Top -= call.Results.Length;
            if (part.IsNil || part.String is "") return Compile(call, source.Finish(), name);
            if (!part.IsText) return call.Return(default, call.Error("reader function must return a string").Value);
            source.Append(call.Lua.ToText(part));
        }
        return call.Return(default, call.Pop());
    }

    private static LuaValue Compile(LuaCall call, string source, string name)
    {
        try
        {
            return call.Lua.Load(LuaCompiler.Compile(source, name, call.Lua.Meter));
        }
        catch (LuaError error) when (!error.IsLimit)
        {
            // The exception may have unwound a level of the parser for each byte.
            call.Lua.Spend(2000 * (4 + Math.Min(source.Length, 200)));
            return call.Return(default, call.Lua.NewString(error.Message));
        }
    }

    private static LuaValue CollectGarbage(LuaCall call)
    {
        var option = call.String(1, "collect");
        if (option == "collect") call.Lua.Meter.Count();
        return option switch
        {
            "count" => call.Lua.Meter.Bytes / 1024.0,
            "step" => true,
            "collect" or "stop" or "restart" => 0,
            "setpause" or "setstepmul" => 200,
            _ => throw call.BadArgument(1, $"invalid option '{Excerpt(option)}'"),
        };
    }
}

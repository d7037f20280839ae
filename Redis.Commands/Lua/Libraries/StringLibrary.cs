using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

internal static class StringLibrary
{
    public static LuaTable Table { get; } = LuaTable.Library(
        Function("len", static call => call.String(1).Length),
        Function("sub", static call => call.Lua.NewString(Slice(call.String(1), call.Long(2), call.Long(3, -1)))),
        Function("lower", static call => Map(call, static (text, i) => char.IsAsciiLetter(text[i]) ? (char)(text[i] | 32) : text[i])),
        Function("upper", static call => Map(call, static (text, i) => char.IsAsciiLetter(text[i]) ? (char)(text[i] & ~32) : text[i])),
        Function("reverse", static call => Map(call, static (text, i) => text[^(i + 1)])),
        Function("rep", Repeat), Function("byte", ToBytes), Function("char", FromBytes), Function("format", StringFormat.Format),
        Function("find", static call => Find(call, wantsRange: true)), Function("match", static call => Find(call, wantsRange: false)),
        Function("gmatch", Matches), Function("gfind", Matches), Function("gsub", Replace),

        // Redis cannot load bytecode either, so the signature serves as well as the whole.
        Function("dump", static call =>
            call.Function(1).Reference is LuaClosure ? "\eLuaQ" : throw call.Error("unable to dump given function")));

    public static LuaTable Metatable { get; } = LuaTable.Library(("__index", Table));

    private static long Position(string text, long index) => Math.Max(index < 0 ? index + text.Length + 1 : index, 0);

    private static ReadOnlySpan<char> Slice(string text, long first, long last)
    {
        (first, last) = (Math.Max(Position(text, first), 1), Math.Min(Position(text, last), text.Length));
        return first > last ? [] : text.AsSpan((int)(first - 1)..(int)last);
    }

    private static LuaValue Map(LuaCall call, Func<string, int, char> byteAt)
    {
        var text = call.String(1);
        call.Lua.Allocate(MemoryCount.OfString(text.Length));
        call.Lua.Spend(text.Length / 2);
        return string.Create(text.Length, text, (output, input) =>
        {
            for (var i = 0; i < output.Length; i++) output[i] = byteAt(input, i);
        });
    }

    private static LuaValue Repeat(LuaCall call)
    {
        var text = call.String(1);
        var length = text.Length * (long)Math.Clamp(call.Number(2), 0, int.MaxValue);
        call.Lua.Allocate(MemoryCount.OfString(length));
        return string.Create((int)length, text, static (output, part) =>
        {
            part.CopyTo(output);
            for (var done = part.Length; done < output.Length; done *= 2)
                output[..Math.Min(done, output.Length - done)].CopyTo(output[done..]);
        });
    }

    private static LuaValue ToBytes(LuaCall call)
    {
        var bytes = Slice(call.String(1), call.Long(2, 1), call.Long(3, call.Long(2, 1)));
        if (bytes.Length + call.Count > LuaCall.MaxValues) throw call.Error("stack overflow (string slice too long)");
        foreach (var code in bytes) call.Push(code);
        return call.Return();
    }

    private static LuaValue FromBytes(LuaCall call)
    {
        var output = new LuaBuffer(call.Lua);
        for (var i = 1; i <= call.Count; i++)
            output.Append(call.Int(i) is >= 0 and <= 255 and var code ? (char)code : throw call.BadArgument(i, "invalid value"));
        return output.Finish();
    }

    private static LuaValue Find(LuaCall call, bool wantsRange)
    {
        var (text, pattern) = (call.String(1), call.String(2));
        var from = (int)Math.Clamp(Position(text, call.Long(3, 1)) - 1, 0, text.Length);
        call.Lua.Spend(4 + pattern.Length / 4);
        if (wantsRange && (call[4].IsTrue || !LuaNumbers.UntilZero(pattern).ContainsAny("^$*+?.([%-")))
            return IndexOf(call.Lua, text, pattern, from) is >= 0 and var at ? call.Return(at + 1, at + pattern.Length) : default;
        var matcher = new PatternMatcher(call, text, call.Lua.Patterns.Get(pattern, allowsAnchor: true));
        if (!matcher.Find(from)) return default;
        if (wantsRange) call.Return(matcher.Start + 1, matcher.End);
        return matcher.PushCaptures(orWhole: !wantsRange);
    }

    // string.IndexOf may take the product of both lengths, and cannot be interrupted.
    private static int IndexOf(LuaSandbox lua, string text, string part, int from)
    {
        for (; part != ""; from++)
        {
            var next = text.IndexOf(part[0], from);
            var equal = next < 0 ? 0 : text.AsSpan(next).CommonPrefixLength(part);
            lua.Spend(2 + ((next < 0 ? text.Length : next) - from + 2L * equal) / LuaMeter.BytesInStep);
            if (next < 0 || equal == part.Length) return next;
            from = next;
        }
        return from;
    }

    private static LuaValue Matches(LuaCall creation)
    {
        var (text, pattern, from) = (creation.String(1), creation.Lua.Patterns.Get(creation.String(2), allowsAnchor: false), 0);
        return creation.Lua.NewFunction(Next, text, pattern);

        LuaValue Next(LuaCall call)
        {
            var matcher = new PatternMatcher(call, text, pattern);
            if (!matcher.Find(from)) return call.Return();
            from = matcher.Resume;
            return matcher.PushCaptures(orWhole: true);
        }
    }

    private static LuaValue Replace(LuaCall call)
    {
        var (text, pattern, most, template) = (call.String(1), call.String(2), call.Int(4, int.MaxValue), call.Lua.ToText(call[3]));
        if (template is null && call[3].Type is not (LuaType.Table or LuaType.Function))
            throw call.BadArgument(3, "string/function/table expected");
        if (pattern is ['^', ..]) most = Math.Min(most, 1);
        var matcher = new PatternMatcher(call, text, call.Lua.Patterns.Get(pattern, allowsAnchor: true));
        var (output, count, copied) = (new LuaBuffer(call.Lua), 0, 0);
        for (var from = 0; count < most && matcher.Find(from); count++, from = matcher.Resume, copied = matcher.End)
        {
            output.Append(text.AsSpan(copied..matcher.Start));
            if (template is null) output.Append(LookUp(call, matcher));
            else Expand(template, matcher, output);
        }
        return call.Return(output.Append(text.AsSpan(copied)).Finish(), count);
    }

    private static ReadOnlySpan<char> LookUp(LuaCall call, PatternMatcher matcher)
    {
        var held = call.Lua.Meter.Held;
        call.Push(call[3]);
        matcher.PushCaptures(orWhole: true, call[3].Table is null ? int.MaxValue : 1);
        var value = call[3].Table is null ? call.Lua.Call(call.Results) : call.Lua.Index(call[3], call.Results[1]);
        call.Lua.Current.Top -= call.Results.Length;
        var text = call.Lua.ToText(value);

        // The captures are garbage now.
        call.Lua.Meter.Held = held;
        return value.IsTrue ? text ?? throw call.Error($"invalid replacement value (a {value.TypeName})") : matcher.Whole;
    }

    private static void Expand(ReadOnlySpan<char> template, PatternMatcher matcher, LuaBuffer output)
    {
        for (; template.IndexOf('%') is >= 0 and var at; template = template[Math.Min(at + 2, template.Length)..])
        {
            var code = at + 1 < template.Length ? template[at + 1] : '\0';
            output.Append(template[..at]);
            if (char.IsAsciiDigit(code)) output.Append(code == '0' ? matcher.Whole : matcher.CaptureText(code - '1'));
            else output.Append(code);
        }
        output.Append(template);
    }
}

using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

/// <summary><c>cmsgpack</c>. As in Redis, it knows neither the binary nor the extension types.</summary>
internal static class MessagePackLibrary
{
    // Deeper tables are packed as nil.
    private const int PackDepth = 16;
    private const int UnpackDepth = 1000;

    public static LuaTable Table { get; } = LuaTable.Library(
        ("_NAME", "cmsgpack"), ("_VERSION", "lua-cmsgpack 0.4.0"),
        Function("pack", Pack),
        Function("unpack", UnpackAll),
        Function("unpack_one", static call => UnpackPage(call, 1, call.Long(2, 0))),
        Function("unpack_limit", static call => UnpackPage(call, call.Long(2), call.Long(3, 0))));

    private static LuaValue Pack(LuaCall call)
    {
        if (call.Count == 0) throw call.BadArgument(0, "MessagePack pack needs input.");
        var output = new LuaBuffer(call.Lua);
        foreach (var value in call.From(1)) Write(output, value, 0);
        return output.Finish();
    }

    private static void Write(LuaBuffer output, LuaValue value, int depth)
    {
        if (value.IsNumber) WriteNumber(output, value.Number);
        else if (value.String is { Length: >= 32 and < 256 } medium) WriteHead(output, 0xd9, medium.Length, 1).Append(medium);
        else if (value.String is { } text) WriteLength(output, text.Length, 0xa0, 32, 0xda).Append(text);
        else if (value.Table is { } table && depth < PackDepth) WriteTable(output, table, depth + 1);
        else output.Append(value.Type != LuaType.Boolean ? '\xc0' : value.IsTrue ? '\xc3' : '\xc2');
    }

    private static void WriteNumber(LuaBuffer output, double number)
    {
        var integer = LuaNumbers.ToSigned(number);
        if (integer != number && (float)number == number) WriteHead(output, 0xca, BitConverter.SingleToInt32Bits((float)number), 4);
        else if (integer != number) WriteHead(output, 0xcb, BitConverter.DoubleToInt64Bits(number), 8);
        else if (integer is >= -32 and < 128) output.Append((char)(byte)integer);
        else
        {
            var scale = (ulong)(integer < 0 ? ~integer << 1 : integer) switch { <= 0xff => 0, <= 0xffff => 1, <= 0xffffffff => 2, _ => 3 };
            WriteHead(output, (integer < 0 ? 0xd0 : 0xcc) + scale, integer, 1 << scale);
        }
    }

    private static void WriteTable(LuaBuffer output, LuaTable table, int depth)
    {
        var (count, slots) = KeySummary.Of(table);
        if (slots == count)
        {
            WriteLength(output, count, 0x90, 16, 0xdc);
            for (var i = 1; i <= count; i++) Write(output, table[i], depth);
            return;
        }
        WriteLength(output, count, 0x80, 16, 0xde);
        foreach (var (key, value) in table.Pairs())
        {
            Write(output, key, depth);
            Write(output, value, depth);
        }
    }

    private static LuaBuffer WriteLength(LuaBuffer output, int length, int shortCode, int shortLimit, int longCode) =>
        length < shortLimit ? WriteHead(output, shortCode + length, 0, 0)
        : length <= 0xffff ? WriteHead(output, longCode, length, 2)
        : WriteHead(output, longCode + 1, length, 4);

    private static LuaBuffer WriteHead(LuaBuffer output, int code, long number, int size)
    {
        output.Append((char)code).AppendInteger((ulong)number, size, isBigEndian: true);
        return output;
    }

    private static LuaValue UnpackAll(LuaCall call)
    {
        new Reader(call, call.String(1), 0).PushValues(long.MaxValue);
        return call.Return();
    }

    /// <summary>Returns the offset of the next page, or -1 after the last, and then the values.</summary>
    private static LuaValue UnpackPage(LuaCall call, long size, long offset)
    {
        // Redis answers this request as it does unpack, without an offset.
        if ((size, offset) is (0, 0)) return UnpackAll(call);
        var input = call.String(1);
        var reader = (size, offset) switch
        {
            ( >= 0, >= 0) when offset <= input.Length => new Reader(call, input, (int)offset),
            ( >= 0, >= 0) => throw call.Error($"Start offset {offset} greater than input length {input.Length}."),
            _ => throw call.Error($"Invalid request to unpack with offset of {offset} and limit of {input.Length}."),
        };
        call.Push(default);
        reader.PushValues(size);
        call.Results[0] = reader.NextOffset ?? -1;
        return call.Return();
    }

    private sealed class Reader(LuaCall call, string input, int at)
    {
        public int? NextOffset => at < input.Length ? at : null;

        public void PushValues(long most)
        {
            for (var room = Math.Min(most, LuaCall.MaxValues - 1); room > 0 && NextOffset is not null; room--) call.Push(Read(1));
            if (most >= LuaCall.MaxValues && NextOffset is not null)
                throw call.Error("stack overflow (too many values; use unpack_one or unpack_limit)");
        }

        private LuaValue Read(int depth)
        {
            int code = Take(1)[0];
            return code switch
            {
                < 0x80 or >= 0xe0 => (sbyte)code,
                < 0xa0 => ReadTable((uint)code & 15, code < 0x90, depth),
                < 0xc0 => call.Lua.NewString(Take((uint)code & 31)),
                0xc0 => default(LuaValue),
                0xc2 or 0xc3 => code == 0xc3,
                0xca => BitConverter.UInt32BitsToSingle((uint)Integer(4)),
                0xcb => BitConverter.UInt64BitsToDouble(Integer(8)),
                >= 0xcc and <= 0xcf => (long)Integer(1 << (code & 3)),
                >= 0xd0 and <= 0xd3 => LuaBuffer.ExtendSign(Integer(1 << (code & 3)), 1 << (code & 3)),
                >= 0xd9 and <= 0xdb => call.Lua.NewString(Take(Integer(1 << (code - 0xd9)))),
                >= 0xdc => ReadTable(Integer(2 << (code & 1)), code >= 0xde, depth),
                _ => throw call.Error("Bad data format in input."),
            };
        }

        private LuaTable ReadTable(ulong count, bool isMap, int depth)
        {
            if (depth > UnpackDepth) throw new LuaError(call.Error("stack overflow (too many nested tables)").Value) { IsLimit = true };
            call.Lua.Descend(depth);
            var table = call.Lua.NewTable();
            for (var i = 1UL; i <= count; i++) table[isMap ? Read(depth + 1) : i] = Read(depth + 1);
            return table;
        }

        private ulong Integer(int size) => LuaBuffer.ReadInteger(Take((ulong)size), isBigEndian: true);

        private ReadOnlySpan<char> Take(ulong count)
        {
            call.Lua.Spend(2);
            return count > (ulong)(input.Length - at) ? throw call.Error("Missing bytes in input.") : input.AsSpan(at..(at += (int)count));
        }
    }
}

using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

/// <summary>Converts between values and binary records, whose layout a <see cref="StructFormat"/> gives.</summary>
internal static class StructLibrary
{
    public static LuaTable Table { get; } = LuaTable.Library(Function("pack", Pack), Function("unpack", Unpack), Function("size", Measure));

    private static LuaValue Measure(LuaCall call)
    {
        var size = 0L;
        foreach (var field in new StructFormat(call))
        {
            if (field.Kind is StructKind.CountedText or StructKind.TerminatedText)
                throw call.BadArgument(1, $"option '{(field.Kind == StructKind.CountedText ? "c0" : "s")}' has no fixed size");
            size += field.PaddingAt(size) + field.Size;
        }
        return size;
    }

    private static LuaValue Pack(LuaCall call)
    {
        var (record, argument) = (new LuaBuffer(call.Lua), 1);
        foreach (var field in new StructFormat(call))
        {
            if (field.PaddingAt(record.Length) is > 0 and var padding) record.AppendInteger(0, padding, isBigEndian: false);
            _ = field.Kind switch
            {
                StructKind.Filler => record.Append('\0'),
                StructKind.FixedText => record.Append(TextAt(call, ++argument, field.Size).AsSpan(0, field.Size)),
                StructKind.CountedText => record.Append(TextAt(call, ++argument)),
                StructKind.TerminatedText => record.Append(TextAt(call, ++argument)).Append('\0'),
                _ => AppendNumber(record, field, call.Lua.ToNumber(call[++argument]) ?? throw WrongType(call, argument, "number")),
            };
        }
        return record.Finish();
    }

    private static string TextAt(LuaCall call, int argument, int leastLength = 0)
    {
        var text = call.Lua.ToText(call[argument]) ?? throw WrongType(call, argument, "string");

        // Redis' message names the next argument.
        return text.Length >= leastLength ? text : throw call.BadArgument(argument + 1, "string too short");
    }

    /// <summary>Here Redis calls a missing argument "nil", and not "no value".</summary>
    private static LuaError WrongType(LuaCall call, int argument, string type) =>
        call.BadArgument(argument, $"{type} expected, got {call[argument].TypeName}");

    private static LuaBuffer AppendNumber(LuaBuffer record, StructField field, double number)
    {
        var bits = field.Kind switch
        {
            StructKind.Float => BitConverter.SingleToUInt32Bits((float)number),
            StructKind.Double => BitConverter.DoubleToUInt64Bits(number),
            _ => LuaNumbers.ToUnsigned(number),
        };
        record.AppendInteger(bits, field.Size, field.IsBigEndian);
        return record;
    }

    private static LuaValue Unpack(LuaCall call)
    {
        var format = new StructFormat(call);
        var (record, offset) = (call.String(2), call.Long(3, 1) - 1);
        if (offset == -1) throw call.BadArgument(3, "offset must be 1 or greater");
        if (offset > record.Length && call.String(1).Length > 0) throw TooShort(call);
        foreach (var field in format)
        {
            offset += field.PaddingAt(offset);
            if (offset < 0 || offset > record.Length - field.Size) throw TooShort(call);

            // This field and the final position each need a place.
            if (call.Count + call.Results.Length + 2 > LuaCall.MaxValues) throw call.Error("stack overflow (too many results)");
            var rest = record.AsSpan((int)offset);
            var bytes = rest[..Extent(call, field, rest)];
            if (field.Kind != StructKind.Filler) call.Push(Decode(call.Lua, field, bytes));
            offset += bytes.Length;
        }
        return call.Return(offset + 1);
    }

    /// <summary>How many bytes belong to the field. A counted text uses up the previous result, which is its length.</summary>
    private static int Extent(LuaCall call, StructField field, ReadOnlySpan<char> rest)
    {
        switch (field.Kind)
        {
            case StructKind.TerminatedText:
                if (rest.IndexOf('\0') is >= 0 and var end) return end + 1;

                // No new string pays for this search.
                call.Lua.Spend(rest.Length / LuaMeter.BytesInStep);
                throw call.Error("unfinished string in data");
            case StructKind.CountedText:
                var previous = call.Results.IsEmpty ? null : call.Lua.ToNumber(call.Pop());
                var length = Math.Truncate(previous ?? throw call.Error("format 'c0' needs a previous size"));
                return length >= 0 && length <= rest.Length ? (int)length : throw TooShort(call);
            default:
                return field.Size;
        }
    }

    private static LuaValue Decode(LuaSandbox lua, StructField field, ReadOnlySpan<char> bytes) => field.Kind switch
    {
        StructKind.Signed => LuaBuffer.ExtendSign(LuaBuffer.ReadInteger(bytes, field.IsBigEndian), field.Size),
        StructKind.Unsigned => LuaBuffer.ReadInteger(bytes, field.IsBigEndian),
        StructKind.Float => BitConverter.UInt32BitsToSingle((uint)LuaBuffer.ReadInteger(bytes, field.IsBigEndian)),
        StructKind.Double => BitConverter.UInt64BitsToDouble(LuaBuffer.ReadInteger(bytes, field.IsBigEndian)),
        StructKind.TerminatedText => lua.NewString(bytes[..^1]),
        _ => lua.NewString(bytes),
    };

    private static LuaError TooShort(LuaCall call) => call.BadArgument(2, "data string too short");
}

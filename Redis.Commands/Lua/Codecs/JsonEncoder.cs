using System.Buffers;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

/// <summary><c>cjson.encode</c>. Bytes above 127 pass unchanged, whether or not they are UTF-8.</summary>
internal sealed class JsonEncoder(LuaCall call, JsonSettings settings)
{
    /// <summary>The bytes that have a short escape, and the letters of these escapes.</summary>
    public const string Escaped = "\"\\/\b\f\n\r\t", EscapeLetters = "\"\\/bfnrt";

    private static readonly SearchValues<char> Special =
        SearchValues.Create([.. Enumerable.Range(0, 32).Select(static code => (char)code), .. Escaped, '\x7f']);

    private readonly LuaBuffer _output = new(call.Lua);

    public string Encode(LuaValue value)
    {
        Write(value, 0);
        return _output.Finish();
    }

    private void Write(LuaValue value, int depth)
    {
        if (value.String is { } text) WriteString(text);
        else if (value.Table is { } table) WriteTable(table, depth + 1);
        else if (value.IsNumber) _output.Append(Number(value.Number));
        else if (value.Type == LuaType.Boolean) _output.Append(value.ToString());
        else _output.Append(value.Type is LuaType.Nil or LuaType.UserData ? "null" : throw Refuse(value, "type not supported"));
    }

    private string Number(double number)
    {
        call.Lua.Spend(LuaNumbers.FormatSteps(number) + (settings.Precision == 14 ? 0 : 32));
        if (double.IsFinite(number) || settings.EncodesInvalidNumbers == "on")
        {
            if (double.IsNaN(number)) return "nan";
            return settings.Precision == 14 ? LuaNumbers.Format(number) : LuaNumbers.Format(number, $"g{settings.Precision}");
        }
        return settings.EncodesInvalidNumbers == "null" ? "null" : throw Refuse(number, "must not be NaN or Inf");
    }

    private void WriteString(ReadOnlySpan<char> text)
    {
        _output.Append('"');
        for (; text.IndexOfAny(Special) is >= 0 and var at; text = text[(at + 1)..])
        {
            _output.Append(text[..at]).Append('\\');
            _output.Append(Escaped.IndexOf(text[at]) is >= 0 and var index ? EscapeLetters.AsSpan(index, 1) : $"u{(int)text[at]:x4}");
        }
        _output.Append(text).Append('"');
    }

    private void WriteTable(LuaTable table, int depth)
    {
        if (depth > settings.EncodeDepth) throw call.Error($"Cannot serialise, excessive nesting ({depth})");
        call.Lua.Descend(depth);
        var keys = KeySummary.Of(table);
        if (keys.Slots is 0 or double.PositiveInfinity) WriteObject(table, depth);
        else if (keys.Slots <= LongestArray(keys.Count)) WriteArray(table, (int)keys.Slots, depth);
        else if (settings.ConvertsSparse == "on") WriteObject(table, depth);
        else throw Refuse(table, "excessively sparse array");
    }

    /// <summary>How long <c>encode_sparse_array</c> lets an array with so many values be.</summary>
    private long LongestArray(long values) =>
        settings.SparseRatio == 0 ? int.MaxValue : Math.Max(settings.SparseSafe, values * settings.SparseRatio);

    private void WriteArray(LuaTable table, int length, int depth)
    {
        for (var i = 0; i < length; i++)
        {
            _output.Append(i == 0 ? '[' : ',');
            Write(table[i + 1], depth);
        }
        _output.Append(']');
    }

    private void WriteObject(LuaTable table, int depth)
    {
        var start = _output.Append('{').Length;
        foreach (var (key, value) in table.Pairs())
        {
            if (_output.Length > start) _output.Append(',');
            WriteString(key.IsNumber ? Number(key.Number) : key.String ?? throw Refuse(key, "table key must be a number or string"));
            _output.Append(':');
            Write(value, depth);
        }
        _output.Append('}');
    }

    private LuaError Refuse(LuaValue value, string reason) => call.Error($"Cannot serialise {value.TypeName}: {reason}");
}

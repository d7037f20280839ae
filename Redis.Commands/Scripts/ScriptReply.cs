using System.Buffers;
using System.Text;
using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Scripts;

/// <summary>Encodes what a script returns. A table may hold itself, or another one many times, so depth and size are bounded.</summary>
/// <param name="lua">Pays for the work.</param>
/// <param name="isResp3">The client's protocol.</param>
/// <param name="hasBooleans">Whether the script has chosen RESP3.</param>
/// <param name="maxBytes">The largest reply.</param>
internal sealed class ScriptReply(LuaSandbox lua, bool isResp3, bool hasBooleans, long maxBytes)
{
    private const int MaxDepth = 500;
    private const int MaxLineLength = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    /// <summary>The text of an error or a status. As in Redis, it ends at a zero byte.</summary>
    public static string LineOf(string text)
    {
        var length = Math.Min(text.Length, MaxLineLength);
        return text[..(text.IndexOf('\0', 0, length) is >= 0 and var end ? end : length)];
    }

    public byte[] Of(LuaValue value)
    {
        Write(value, depth: 0);
        return _bytes.WrittenSpan.ToArray();
    }

    private static string OneLine(string text) => text.Replace('\r', ' ').Replace('\n', ' ');

    private void Write(LuaValue value, int depth)
    {
        if (depth > MaxDepth) Line('-', "ERR reached lua stack limit");
        else if (value.String is { } text) Blob('$', text);
        else if (value.Table is { } table) WriteTable(table, depth + 1);
        // Redis on x86-64 gives the least integer for a number that does not fit.
        else if (value.IsNumber) Number(':', Math.Abs(value.Number) < long.MaxValue ? (long)value.Number : long.MinValue);
        else if (value.Type != LuaType.Boolean || (!hasBooleans && !value.IsTrue)) Line(isResp3 ? '_' : '$', isResp3 ? "" : "-1");
        else if (hasBooleans && isResp3) Line('#', value.IsTrue ? "t" : "f");
        else Number(':', value.IsTrue ? 1 : 0);
    }

    private void WriteTable(LuaTable table, int depth)
    {
        if (table["err"].String is { } error) Line('-', OneLine(Paid(LineOf(error)).TrimEnd('\r', '\n')));
        else if (table["ok"].String is { } status) Line('+', OneLine(Paid(LineOf(status))));
        else if (table["double"] is { IsNumber: true } real) Typed(',', Paid(Encoding.Latin1.GetString(Floats.Format(real.Number))));
        else if (table["big_number"].String is { } digits) Typed('(', OneLine(Paid(digits)));
        else if (table["verbatim_string"].Table is { } parts && parts["format"].String is { } format && parts["string"].String is { } text)
            Blob(isResp3 ? '=' : '$', isResp3 ? $"{LineOf(format[..Math.Min(3, format.Length)]),-3}:{Paid(text)}" : text);
        else if (table["map"].Table is { } map) WritePairs(map, hasValues: true, depth);
        else if (table["set"].Table is { } set) WritePairs(set, hasValues: false, depth);
        else WriteArray(table, depth);
    }

    private void WriteArray(LuaTable table, int depth)
    {
        var count = 0;
        while (!table[count + 1].IsNil) count++;
        lua.Spend(count);
        Number('*', count);
        for (var i = 1; i <= count; i++) Write(table[i], depth);
    }

    private void WritePairs(LuaTable table, bool hasValues, int depth)
    {
        var count = table.Pairs().Count();
        lua.Spend(count);
        Number(!isResp3 ? '*' : hasValues ? '%' : '~', !isResp3 && hasValues ? 2 * count : count);
        foreach (var (key, value) in table.Pairs())
        {
            Write(key, depth);
            if (hasValues) Write(value, depth);
        }
    }

    /// <summary>For a text that is copied before it is written.</summary>
    private string Paid(string text)
    {
        CheckRoom(text.Length);
        lua.Spend(Budget.Element + (text.Length / 4));
        return text;
    }

    private void Typed(char type, string text)
    {
        if (isResp3) Line(type, text);
        else Blob('$', text);
    }

    private void Blob(char type, string text)
    {
        Number(type, text.Length);
        Append(text);
    }

    private void Number(char type, long number) => Line(type, Encoding.Latin1.GetString(Operands.Digits(number)));

    private void Line(char type, string text)
    {
        _bytes.Write([(byte)type]);
        Append(text);
    }

    private void Append(string text)
    {
        CheckRoom(text.Length);
        lua.Spend((Budget.Element / 2) + (text.Length / Budget.BytesInStep));
        _bytes.Advance(Encoding.Latin1.GetBytes(text, _bytes.GetSpan(text.Length + 2)));
        _bytes.Write("\r\n"u8);
    }

    private void CheckRoom(long bytes)
    {
        if (_bytes.WrittenCount + bytes > maxBytes)
            throw new ScriptStoppedException($"ERR The script's reply exceeds {maxBytes} bytes.") { IsOverLimit = true };
    }
}

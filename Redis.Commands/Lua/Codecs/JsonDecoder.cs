using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Codecs;

/// <summary><c>cjson.decode</c>. Unlike System.Text.Json, it takes any bytes in strings, and all numbers that C reads.</summary>
internal sealed partial class JsonDecoder(LuaCall call, JsonSettings settings, string text)
{
    private int _at, _tokenStart;

    // The name that cjson's messages have for the current token, or what is wrong with it.
    private string _token = "";
    private LuaValue _scalar;

    private ReadOnlySpan<char> Rest => text.AsSpan(_at);

    public LuaValue Decode()
    {
        if (text is ['\0', _, ..] or [_, '\0', ..]) throw call.Error("JSON parser does not support UTF-16 or UTF-32");
        Advance();
        var value = ReadValue(1);
        return _token == "T_END" ? value : throw Expected("the end");
    }

    private LuaValue ReadValue(int depth)
    {
        var value = _token is "T_OBJ_BEGIN" or "T_ARR_BEGIN" ? ReadTable(_token == "T_OBJ_BEGIN", depth) : _scalar;
        if (value.IsNil) throw Expected("value");
        Advance();
        return value;
    }

    private LuaTable ReadTable(bool isObject, int depth)
    {
        if (depth > settings.DecodeDepth) throw call.Error($"Found too many nested data structures ({depth}) at character {_at}");
        call.Lua.Descend(depth);
        var (table, end) = (call.Lua.NewTable(), isObject ? "T_OBJ_END" : "T_ARR_END");
        Advance();
        for (var index = 1; _token != end; index++)
        {
            if (index > 1) Skip("T_COMMA", isObject ? "comma or object end" : "comma or array end");
            var key = isObject ? _scalar : index;
            if (isObject)
            {
                Skip("T_STRING", "object key string");
                Skip("T_COLON", "colon");
            }
            table[key] = ReadValue(depth + 1);
        }
        return table;
    }

    private void Skip(string token, string description)
    {
        if (_token != token) throw Expected(description);
        Advance();
    }

    private LuaError Expected(string what) => call.Error($"Expected {what} but found {_token} at character {_tokenStart + 1}");

    private void Advance()
    {
        for (call.Lua.Spend(4); Rest is [' ' or '\t' or '\n' or '\r', ..]; _at++) call.Lua.Spend(1);
        (_tokenStart, _scalar) = (_at, default);
        _token = (Rest.IsEmpty ? '\0' : Rest[0]) switch
        {
            '\0' => "T_END",
            '{' => Take("T_OBJ_BEGIN"),
            '}' => Take("T_OBJ_END"),
            '[' => Take("T_ARR_BEGIN"),
            ']' => Take("T_ARR_END"),
            ':' => Take("T_COLON"),
            ',' => Take("T_COMMA"),
            '"' => ReadString(),
            't' when Rest.StartsWith("true") => Take("T_BOOLEAN", 4, true),
            'f' when Rest.StartsWith("false") => Take("T_BOOLEAN", 5, false),
            'n' when Rest.StartsWith("null") => Take("T_NULL", 4, LuaValue.Null),
            _ => ReadNumber(),
        };
    }

    private string Take(string token, int length = 1, LuaValue scalar = default)
    {
        (_at, _scalar) = (_at + length, scalar);
        return token;
    }

    // JSON's integer part is a lone zero, or starts with another digit. Redis also lets it be missing after a minus sign.
    [GeneratedRegex(@"^(?:-?(?:0(?![0-9xX])|[1-9])|-\.)")]
    private static partial Regex StrictNumberStart();

    private string ReadNumber()
    {
        var isStrict = settings.DecodesInvalidNumbers == "off";
        var isAllowed = isStrict ? StrictNumberStart().IsMatch(Rest) : Rest[0] != '.';
        if (!isAllowed || LuaNumbers.ParseStart(Rest, out var length) is not { } number)
            return (isStrict ? "-0" : "-+").Contains(Rest[0]) ? "invalid number" : "invalid token";
        call.Lua.Spend(LuaNumbers.ParseSteps(Rest[..length]));
        return Take("T_NUMBER", length, number);
    }

    private string ReadString()
    {
        LuaBuffer? output = null;
        for (_at++; ;)
        {
            var plain = Rest.IndexOfAny('"', '\\', '\0') is >= 0 and var length ? Rest[..length] : Rest;
            _at += plain.Length;
            if (Rest is ['"', ..]) return Take("T_STRING", 1, output?.Append(plain).Finish() ?? call.Lua.NewString(plain));
            (output ??= new(call.Lua)).Append(plain);
            if (ReadEscape(output) is not { } error) continue;
            _tokenStart = _at;
            return error;
        }
    }

    /// <summary>Returns what is wrong, if anything.</summary>
    private string? ReadEscape(LuaBuffer output)
    {
        if (Rest is not ['\\', ..]) return "unexpected end of string";
        if (Rest is [_, var letter, ..] && JsonEncoder.EscapeLetters.IndexOf(letter) is >= 0 and var index)
        {
            output.Append(JsonEncoder.Escaped[index]);
            _at += 2;
            return null;
        }
        if (Rest is not [_, 'u', ..]) return "invalid escape code";
        if (CodeUnit(Rest) is not { } unit
            || !(Rune.TryCreate(unit, out var rune) || Rune.TryCreate(unit, CodeUnit(Rest[6..]) ?? ' ', out rune)))
            return "invalid unicode escape code";
        Span<byte> bytes = stackalloc byte[4];
        foreach (var code in bytes[..rune.EncodeToUtf8(bytes)]) output.Append((char)code);
        _at += 6 * rune.Utf16SequenceLength;
        return null;
    }

    private static char? CodeUnit(ReadOnlySpan<char> escape) =>
        escape is ['\\', 'u', _, _, _, not '\0', ..] && ushort.TryParse(escape[2..6], NumberStyles.AllowHexSpecifier, null, out var unit)
            ? (char)unit
            : null;
}

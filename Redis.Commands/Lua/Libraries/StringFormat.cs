using OrleansKv.Redis.Commands.Lua.Runtime;
using OrleansKv.Redis.Commands.Lua.Values;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>One conversion of <c>string.format</c>, which follows C's printf.</summary>
internal readonly record struct StringFormat(string Flags, int Width, int? Precision, char Kind)
{
    public static LuaValue Format(LuaCall call)
    {
        var rest = call.String(1).AsSpan();
        var output = new LuaBuffer(call.Lua);
        for (var argument = 1; rest.IndexOf('%') is >= 0 and var at; rest = rest[1..])
        {
            output.Append(rest[..at]);
            rest = rest[(at + 1)..];
            if (rest is ['%', ..]) output.Append('%');
            else if (++argument > call.Count) throw call.BadArgument(argument, "no value");
            else Read(call, ref rest).Write(call, argument, output);
        }
        return output.Append(rest).Finish();
    }

    private static StringFormat Read(LuaCall call, ref ReadOnlySpan<char> rest)
    {
        var flags = 0;
        while (flags < rest.Length && "-+ #0".Contains(rest[flags]))
        {
            if (++flags > 5) throw call.Error("invalid format (repeated flags)");
        }
        return new(
            rest[..flags].ToString(), ReadSize(call, ref rest, flags), rest is ['.', ..] ? ReadSize(call, ref rest, 1) : null,
            rest.IsEmpty ? '\0' : rest[0]);
    }

    private static int ReadSize(LuaCall call, ref ReadOnlySpan<char> rest, int skip)
    {
        var (size, digits) = (0, 0);
        for (rest = rest[skip..]; rest is [>= '0' and <= '9', ..]; rest = rest[1..])
            size = ++digits > 2 ? throw call.Error("invalid format (width or precision too long)") : size * 10 + rest[0] - '0';
        return size;
    }

    private static void Quote(string text, LuaBuffer output)
    {
        output.Append('"');
        foreach (var symbol in text)
            output.Append(symbol switch { '"' or '\\' or '\n' => ['\\', symbol], '\r' => @"\r", '\0' => @"\000", _ => [symbol] });
        output.Append('"');
    }

    private void Write(LuaCall call, int argument, LuaBuffer output)
    {
        call.Lua.Spend(24);
        if (Kind == 'q')
        {
            Quote(call.String(argument), output);
            return;
        }
        output.Append(Kind switch
        {
            'c' => LuaNumbers.UntilZero(Pad("", $"{(char)(byte)call.Int(argument)}", false)),
            's' => Text(call.String(argument)),
            'd' or 'i' => Signed(call.Long(argument)),
            'o' or 'u' or 'x' or 'X' => Unsigned(LuaNumbers.ToUnsigned(call.Number(argument))),
            'e' or 'E' or 'f' or 'g' or 'G' => Float(call.Lua, call.Number(argument)),
            _ => throw call.Error($"invalid option '%{LuaNumbers.UntilZero($"{Kind}")}' to 'format'"),
        });
    }

    // Lua passes only short strings to C, which stops at a zero byte.
    private string Text(string text) => Precision is null && text.Length >= 100
        ? text
        : Pad("", LuaNumbers.UntilZero(text.AsSpan(0, Math.Min(Precision ?? 100, text.Length))).ToString(), false);

    private string Signed(long number) => Pad(Sign(number < 0), Digits($"{number}".TrimStart('-')), Precision is null);

    private string Unsigned(ulong number)
    {
        var digits = Digits(Kind switch { 'o' => Convert.ToString((long)number, 8), 'u' => $"{number}", _ => number.ToString($"{Kind}") });
        var prefix = Kind switch { 'o' when digits is not ['0', ..] => "0", 'x' or 'X' when number != 0 => $"0{Kind}", _ => "" };
        return Pad(Flags.Contains('#') ? prefix : "", digits, Precision is null);
    }

    private string Digits(string digits) => digits.TrimStart('0').PadLeft(Precision ?? 1, '0');

    private string Float(LuaSandbox lua, double number)
    {
        var text = double.IsFinite(number) ? Finite(Math.Abs(number)) : LuaNumbers.Format(Math.Abs(number));
        lua.Spend((32 + LuaNumbers.FormatSteps(number)) * (1 + Math.Max(text.Length, Precision ?? 0) / 16));
        return Pad(Sign(double.IsNegative(number)), Kind is 'E' or 'G' ? text.ToUpperInvariant() : text, double.IsFinite(number));
    }

    private string Finite(double number)
    {
        var isGeneral = Kind is 'g' or 'G';
        var decimals = isGeneral ? Math.Max((Precision ?? 6) - 1, 0) : Precision ?? 6;
        var parts = LuaNumbers.Format(number, $"{(Kind == 'f' ? 'f' : 'e')}{decimals}").Split('e');
        var (digits, exponent) = (parts[0], parts is [_, var power] ? int.Parse(power) : default(int?));
        if (isGeneral && exponent >= -4 && exponent <= decimals)
            (digits, exponent) = (LuaNumbers.Format(number, $"f{decimals - exponent}"), null);
        if (!digits.Contains('.')) digits += ".";
        if (!Flags.Contains('#')) digits = (isGeneral ? digits.TrimEnd('0') : digits).TrimEnd('.');
        return exponent is null ? digits : $"{digits}e{exponent:+00;-00}";
    }

    private string Sign(bool isNegative) => isNegative ? "-" : Flags.Contains('+') ? "+" : Flags.Contains(' ') ? " " : "";

    private string Pad(string prefix, string text, bool allowsZeros) =>
        Flags.Contains('-') ? (prefix + text).PadRight(Width)
        : allowsZeros && Flags.Contains('0') ? prefix + text.PadLeft(Math.Max(Width - prefix.Length, 0), '0')
        : (prefix + text).PadLeft(Width);
}

using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Redis.Commands.Text;

namespace OrleansKv.Redis.Commands.Lua.Values;

/// <summary>Converts numbers as C does on x64.</summary>
internal static partial class LuaNumbers
{
    public const string Spaces = " \t\n\v\f\r";

    public static string Format(double number) => IsShort(number) ? $"{(long)number}" : Format(number, "g14");

    public static string Format(double number, string format) => double.IsFinite(number)
        ? number.ToString(format, CultureInfo.InvariantCulture)
        : (double.IsNegative(number) ? "-" : "") + (double.IsNaN(number) ? "nan" : "inf");

    /// <summary>Exact digits take long arithmetic, which grows with the exponent.</summary>
    public static int FormatSteps(double number) =>
        IsShort(number) || number == 0 || !double.IsFinite(number) ? 8 : 64 + Math.Abs(Math.ILogB(number)) / 2;

    /// <summary>A binary exponent takes long arithmetic too.</summary>
    public static long ParseSteps(ReadOnlySpan<char> text) => (text.ContainsAny('p', 'P') ? 256 : 16) + 4L * text.Length;

    public static double? Parse(ReadOnlySpan<char> text)
    {
        text = UntilZero(text).Trim(Spaces);
        return ParseStart(text, out var length) is var number && length == text.Length ? number : null;
    }

    /// <summary>As <c>strtod</c>.</summary>
    public static double? ParseStart(ReadOnlySpan<char> text, out int length)
    {
        var matches = Syntax().EnumerateMatches(text);
        length = matches.MoveNext() ? matches.Current.Length : 0;
        if (length == 0) return null;
        return text[..length].TrimStart("+-") switch
        {
            ['n' or 'N', ..] => Math.CopySign(double.NaN, text[0] == '-' ? -1 : 1),
            ['i' or 'I', ..] or [_, 'x' or 'X', ..] => Floats.ParseLoosely(Encoding.Latin1.GetBytes(text[..length].ToString()), out _),
            _ => double.Parse(text[..length], NumberStyles.Float, CultureInfo.InvariantCulture),
        };
    }

    public static long ToSigned(double number) => Math.Abs(number) < -(double)long.MinValue ? (long)number : long.MinValue;

    public static ulong ToUnsigned(double number) =>
        number >= ulong.MaxValue ? 0 : number >= 0 ? (ulong)number : (ulong)ToSigned(number);

    /// <summary>The part of a string that C's functions see.</summary>
    public static ReadOnlySpan<char> UntilZero(ReadOnlySpan<char> text) => text.IndexOf('\0') is >= 0 and var end ? text[..end] : text;

    private static bool IsShort(double number) => double.IsInteger(number) && Math.Abs(number) is > 0 and < 1e14;

    [GeneratedRegex(
        @"^[+-]?(0x([0-9a-f]+\.?[0-9a-f]*|\.[0-9a-f]+)(p[+-]?[0-9]+)?|([0-9]+\.?[0-9]*|\.[0-9]+)(e[+-]?[0-9]+)?|inf(inity)?|nan)",
        RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant)]
    private static partial Regex Syntax();
}

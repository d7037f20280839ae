using System.Globalization;
using System.Text;

namespace OrleansKv.Redis.Commands.Text;

/// <summary>Reads and writes scores as C does.</summary>
internal static class Floats
{
    public const string NotFloat = "ERR value is not a valid float";

    /// <summary>As <c>%.17g</c>.</summary>
    public static byte[] Format(double number)
    {
        if (double.IsNaN(number)) return (double.IsNegative(number) ? "-nan"u8 : "nan"u8).ToArray();
        if (double.IsInfinity(number)) return (number > 0 ? "inf"u8 : "-inf"u8).ToArray();
        if (double.IsInteger(number) && Math.Abs(number) is > 0 and < 1e17) return Operands.Digits((long)number);
        return Encoding.ASCII.GetBytes(number.ToString("g17", CultureInfo.InvariantCulture));
    }

    public static double Parse(ReadOnlySpan<byte> text, string error = NotFloat) =>
        Read(text, out var isOutOfRange) is { } number && !isOutOfRange ? number : throw new CommandException(error);

    /// <summary>For score ranges and SORT, where Redis also takes leading spaces, and an empty text for zero.</summary>
    public static double? ParseLoosely(ReadOnlySpan<byte> text, out bool isOutOfRange) =>
        Read(text is [] or [0, ..] ? "0"u8 : Operands.CString(text).TrimStart(" \t\n\v\f\r"u8), out isOutOfRange);

    private static double? Read(ReadOnlySpan<byte> text, out bool isOutOfRange)
    {
        isOutOfRange = false;
        if (Operands.TryInteger(text, out var integer)) return integer;
        if (FloatText.Parse(text) is not { } parsed) return null;
        if (parsed.Digits is null) return parsed.IsNegative ? double.NegativeInfinity : double.PositiveInfinity;
        var number = parsed.IsHex && parsed.Round(53, -1074) is var exact
            ? Math.CopySign(Math.ScaleB((double)exact.Mantissa, exact.Exponent), parsed.IsNegative ? -1 : 1)
            : double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
        isOutOfRange = double.IsInfinity(number) || (number == 0 && parsed.Digits != "");
        return number;
    }
}

using System.Globalization;
using System.Numerics;
using System.Text;

namespace OrleansKv.Redis.Commands.Text;

/// <summary>The 80-bit number of x87, in which Redis computes INCRBYFLOAT. With a double, 0.1 + 0.2 would not print as 0.3.</summary>
/// <param name="Finite">Null for either infinity.</param>
internal readonly record struct LongDouble(BinaryFloat? Finite)
{
    private const int Bits = 64;
    private const int LeastExponent = -16_445;
    private const int MostMagnitude = 16_384;
    private const int LongestText = 5119;
    private const int Decimals = 17;

    public static LongDouble Parse(ReadOnlySpan<byte> text, string error = Floats.NotFloat)
    {
        if (text.Length > LongestText || FloatText.Parse(text) is not { } parsed) throw new CommandException(error);
        if (parsed.Digits is null) return new(null);
        var number = parsed.Round(Bits, LeastExponent);
        var isOutOfRange = number.Magnitude > MostMagnitude || (number.Mantissa.IsZero && parsed.Digits != "");
        return isOutOfRange ? throw new CommandException(error) : new(number);
    }

    /// <summary>The sum as <c>%.17Lf</c> prints it, without trailing zeros.</summary>
    public static byte[] FormatSum(LongDouble first, LongDouble second)
    {
        if (first.Finite is not { } a || second.Finite is not { } b) throw NotFinite();
        var exponent = Math.Min(a.Exponent, b.Exponent);
        var sum = new BinaryFloat(a.InUnitsOf(exponent) + b.InUnitsOf(exponent), exponent).Round(Bits, LeastExponent);
        if (sum.Magnitude > MostMagnitude) throw NotFinite();
        var units = new BinaryFloat(sum.Mantissa * BigInteger.Pow(10, Decimals), sum.Exponent).InUnitsOf(0);
        var digits = BigInteger.Abs(units).ToString(CultureInfo.InvariantCulture).PadLeft(Decimals + 1, '0');
        var text = digits.Insert(digits.Length - Decimals, ".").TrimEnd('0').TrimEnd('.');
        return Encoding.ASCII.GetBytes(units.Sign < 0 ? "-" + text : text);
    }

    private static CommandException NotFinite() => new("ERR increment would produce NaN or Infinity");
}

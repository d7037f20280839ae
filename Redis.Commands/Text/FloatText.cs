using System.Globalization;
using System.Numerics;
using System.Text;

namespace OrleansKv.Redis.Commands.Text;

/// <summary>A number in the syntax of C's strtod, other than NaN.</summary>
/// <param name="IsNegative">Whether it has a minus sign.</param>
/// <param name="Digits">Without the point and leading zeros. Null for infinity.</param>
/// <param name="IsHex">Whether the digits are hexadecimal.</param>
/// <param name="Exponent">The digits are multiplied by this power of 10, or of 2 if they are hexadecimal.</param>
internal readonly record struct FloatText(bool IsNegative, string? Digits, bool IsHex, long Exponent)
{
    public static FloatText? Parse(ReadOnlySpan<byte> text)
    {
        var isNegative = TakeSign(ref text);
        if (Ascii.EqualsIgnoreCase(text, "inf"u8) || Ascii.EqualsIgnoreCase(text, "infinity"u8)) return new(isNegative, null, false, 0);
        var isHex = text is [(byte)'0', (byte)'x' or (byte)'X', ..];
        if (isHex) text = text[2..];
        var exponent = 0L;
        if (text.IndexOfAny(isHex ? "pP"u8 : "eE"u8) is >= 0 and var mark)
        {
            var power = text[(mark + 1)..];
            var sign = TakeSign(ref power) ? -1 : 1;
            if (power.IsEmpty || power.ContainsAnyExceptInRange((byte)'0', (byte)'9')) return null;
            foreach (var digit in power) exponent = Math.Min(exponent * 10 + digit - '0', 1L << 40);
            exponent *= sign;
            text = text[..mark];
        }
        var digits = Encoding.Latin1.GetString(text);
        if (digits.IndexOf('.') is >= 0 and var point)
        {
            digits = digits.Remove(point, 1);
            exponent -= (digits.Length - point) * (isHex ? 4L : 1L);
        }
        if (digits.Length == 0 || digits.AsSpan().ContainsAnyExcept(isHex ? "0123456789abcdefABCDEF" : "0123456789")) return null;
        return new(isNegative, digits.TrimStart('0'), isHex, exponent);
    }

    /// <summary>The nearest binary number to a finite text. One far outside of every format's range only stays outside.</summary>
    public BinaryFloat Round(int bits, int leastExponent)
    {
        var (digits, exponent) = (Digits!, Exponent);
        if (IsHex && digits.Length > 32)
        {
            // Rounding only asks whether the rest is zero.
            exponent += 4L * (digits.Length - 32);
            digits = digits[..31] + (digits.AsSpan(31).ContainsAnyExcept('0') ? "1" : "0");
        }
        var number = BigInteger.Parse("0" + digits, IsHex ? NumberStyles.AllowHexSpecifier : NumberStyles.None);
        var power = (int)(IsHex ? Math.Clamp(exponent, -20_000, 20_000) : Math.Clamp(exponent, -5000 - digits.Length, 5000));
        if (!IsHex && power >= 0) number *= BigInteger.Pow(5, power);
        else if (!IsHex)
        {
            var divisor = BigInteger.Pow(5, -power);
            var shift = (int)divisor.GetBitLength() + bits + 2;
            var (quotient, rest) = BigInteger.DivRem(number << shift, divisor);
            (number, power) = (rest.IsZero ? quotient : quotient | 1, power - shift);
        }
        return new BinaryFloat(IsNegative ? -number : number, power).Round(bits, leastExponent);
    }

    private static bool TakeSign(scoped ref ReadOnlySpan<byte> text)
    {
        if (text is not [(byte)'+' or (byte)'-', ..]) return false;
        var isNegative = text[0] == '-';
        text = text[1..];
        return isNegative;
    }
}

/// <summary>The exact number <c>Mantissa * 2^Exponent</c>.</summary>
internal readonly record struct BinaryFloat(BigInteger Mantissa, int Exponent)
{
    /// <summary>The least power of two that is above the absolute value.</summary>
    public int Magnitude => Mantissa.IsZero ? 0 : (int)BigInteger.Abs(Mantissa).GetBitLength() + Exponent;

    public BinaryFloat Round(int bits, int leastExponent)
    {
        var exponent = Math.Max(Magnitude - bits, leastExponent);
        return new(InUnitsOf(exponent), exponent);
    }

    /// <summary>Divides by a power of two, and rounds half to even.</summary>
    public BigInteger InUnitsOf(int exponent)
    {
        var shift = exponent - Exponent;
        if (shift <= 0) return Mantissa << -shift;
        var size = BigInteger.Abs(Mantissa);
        var units = size >> shift;
        var side = (size - (units << shift)).CompareTo(BigInteger.One << (shift - 1));
        return Mantissa.Sign * (side > 0 || (side == 0 && !units.IsEven) ? units + 1 : units);
    }
}

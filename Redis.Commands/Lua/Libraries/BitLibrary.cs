using System.Buffers.Binary;
using System.Globalization;
using OrleansKv.Redis.Commands.Lua.Values;
using static OrleansKv.Redis.Commands.Lua.LuaGlobals;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>The API of LuaBitOp. Its operations are those of <see cref="int"/>, which also uses only five bits of a shift count.</summary>
internal static class BitLibrary
{
    public static LuaTable Table { get; } = LuaTable.Library(
        Function("tobit", static call => Bits(call, 1)),
        Function("bnot", static call => ~Bits(call, 1)),
        Function("band", static call => Tally(call).InAll),
        Function("bor", static call => Tally(call).InAny),
        Function("bxor", static call => Tally(call).InOddNumber),
        Function("lshift", static call => Bits(call, 1) << Bits(call, 2)),
        Function("rshift", static call => Bits(call, 1) >>> Bits(call, 2)),
        Function("arshift", static call => Bits(call, 1) >> Bits(call, 2)),
        Function("rol", static call => int.RotateLeft(Bits(call, 1), Bits(call, 2))),
        Function("ror", static call => int.RotateRight(Bits(call, 1), Bits(call, 2))),
        Function("bswap", static call => BinaryPrimitives.ReverseEndianness(Bits(call, 1))),
        Function("tohex", ToHex));

    /// <summary>
    /// The nearest integer, modulo 2^32. In a double around 3 × 2^51 the last bit is worth 1, so the addition does the rounding.
    /// Beyond ±2^51 the result is undefined. A cast would differ from Redis there, and change the hashes that scripts compute.
    /// </summary>
    private static int Bits(LuaCall call, int argument) => (int)BitConverter.DoubleToInt64Bits(call.Number(argument) + (3L << 51));

    /// <summary>Which bits are set in the arguments. Of several bad ones, Redis reports argument 1, or else the last.</summary>
    private static (int InAll, int InAny, int InOddNumber) Tally(LuaCall call)
    {
        var bits = Bits(call, 1);
        var (all, any, odd) = (bits, bits, bits);
        for (var argument = call.Count; argument > 1; argument--)
        {
            bits = Bits(call, argument);
            (all, any, odd) = (all & bits, any | bits, odd ^ bits);
        }
        return (all, any, odd);
    }

    private static LuaValue ToHex(LuaCall call)
    {
        var (bits, width) = (Bits(call, 1), call.Count < 2 ? 8 : Math.Clamp(Bits(call, 2), -8, 8));
        var digits = bits.ToString(width < 0 ? "X8" : "x8", CultureInfo.InvariantCulture);
        return call.Lua.NewString(digits.AsSpan(^Math.Abs(width)));
    }
}

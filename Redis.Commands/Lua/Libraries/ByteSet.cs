using System.Runtime.Intrinsics;

namespace OrleansKv.Redis.Commands.Lua.Libraries;

/// <summary>A set of bytes, with one bit for each. The default is empty.</summary>
internal readonly record struct ByteSet(Vector256<byte> Bits)
{
    // Entry n has the bytes below n, so a range takes constant time.
    private static readonly Vector256<byte>[] Below = [.. Enumerable.Range(0, 257).Select(LowBits)];

    public static ByteSet operator |(ByteSet left, ByteSet right) => new(left.Bits | right.Bits);

    public static ByteSet operator ~(ByteSet set) => new(~set.Bits);

    public static ByteSet Range(char first, char last) => new(Below[(byte)last + 1] & ~Below[(byte)first]);

    public static ByteSet Of(char member) => Range(member, member);

    public bool Contains(char symbol) => (Bits[(byte)symbol / 8] >> (symbol & 7) & 1) != 0;

    private static Vector256<byte> LowBits(int count) =>
        Vector256.Create(Enumerable.Range(0, 32).Select(i => (byte)((1 << Math.Clamp(count - 8 * i, 0, 8)) - 1)).ToArray());
}

using System.Buffers.Binary;
using System.Numerics;

namespace OrleansKv.Topology.Ring;

/// <summary>
/// MD5 (RFC 1321), which places each request's key on the ring and guards nothing. The MD5 of .NET calls a native library, and takes
/// three times as long for a short key. Nodes and clients compile this same source.
/// </summary>
internal static class Md5
{
    private const int BlockBytes = 64;

    /// <summary>The table T of section 3.4.</summary>
    private static readonly uint[] Sines = [.. Enumerable.Range(1, 64).Select(static i => (uint)(Math.Abs(Math.Sin(i)) * (1L << 32)))];

    /// <summary>The digest of some bytes, as a big-endian number.</summary>
    public static UInt128 Of(ReadOnlySpan<byte> bytes)
    {
        Span<uint> state = [0x6745_2301, 0xEFCD_AB89, 0x98BA_DCFE, 0x1032_5476];
        var bits = 8L * bytes.Length;
        for (; bytes.Length >= BlockBytes; bytes = bytes[BlockBytes..]) Add(state, bytes);

        // The rest, a one bit, zeros and the length fill one block or two (sections 3.1 and 3.2).
        Span<byte> last = stackalloc byte[bytes.Length < BlockBytes - sizeof(long) ? BlockBytes : 2 * BlockBytes];
        bytes.CopyTo(last);
        last[bytes.Length] = 0x80;
        BinaryPrimitives.WriteInt64LittleEndian(last[^sizeof(long)..], bits);
        for (; !last.IsEmpty; last = last[BlockBytes..]) Add(state, last);

        UInt128 digest = 0;
        foreach (var word in state) digest = (digest << 32) | BinaryPrimitives.ReverseEndianness(word);
        return digest;
    }

    /// <summary>Takes in the first block of some bytes: four rounds of 16 steps (section 3.4).</summary>
    private static void Add(Span<uint> state, ReadOnlySpan<byte> block)
    {
        ReadOnlySpan<byte> shifts = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];
        var (a, b, c, d) = (state[0], state[1], state[2], state[3]);
        for (var step = 0; step < Sines.Length; step++)
        {
            var round = step >> 4;
            var (mixed, word) = round switch
            {
                0 => ((b & c) | (~b & d), step),
                1 => ((b & d) | (c & ~d), (5 * step) + 1),
                2 => (b ^ c ^ d, (3 * step) + 5),
                _ => (c ^ (b | ~d), 7 * step),
            };
            var sum = a + Sines[step] + BinaryPrimitives.ReadUInt32LittleEndian(block[(4 * (word & 15))..]) + mixed;
            (a, b, c, d) = (d, b + BitOperations.RotateLeft(sum, shifts[(4 * round) + (step & 3)]), b, c);
        }

        (state[0], state[1], state[2], state[3]) = (state[0] + a, state[1] + b, state[2] + c, state[3] + d);
    }
}

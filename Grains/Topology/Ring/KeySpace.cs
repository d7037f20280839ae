using System.Numerics;
using System.Text;

namespace OrleansKv.Topology.Ring;

/// <summary>
/// The ring's key space: the 2^128 values of MD5, cut into equal key ranges. MD5 spreads keys here; nothing about it is relied on for secrecy.
/// </summary>
internal static class KeySpace
{
    /// <summary>The smallest number of key ranges.</summary>
    public const int MinKeyRanges = 8;

    /// <summary>The largest number of key ranges.</summary>
    public const int MaxKeyRanges = 65_536;

    /// <summary>Whether a cluster can be cut into this many key ranges: a power of two, <see cref="MinKeyRanges"/> to <see cref="MaxKeyRanges"/>.</summary>
    public static bool IsKeyRangeCount(int keyRanges) =>
        keyRanges is >= MinKeyRanges and <= MaxKeyRanges && BitOperations.IsPow2(keyRanges);

    /// <summary>
    /// The position of a key: MD5 of the bucket in UTF-8, a zero byte and the key in UTF-8. A bucket has no zero byte, so no two
    /// (bucket, key) pairs are written the same way. Cells and pages lie where their value does.
    /// </summary>
    /// <exception cref="ArgumentException">The bucket contains a NUL.</exception>
    public static UInt128 PositionOf(ReadOnlySpan<char> bucket, ReadOnlySpan<char> key) =>
        CellNames.IsBucket(bucket)
            ? KeyPosition.Of(CellNames.OwnerOf(bucket), CellNames.ValueOf(key))
            : KeyPosition.Of(bucket, PartitionNames.OwnerOf(key));

    /// <summary>The same in a bucket that may have partitions. A key lies where the name of its partition would.</summary>
    public static UInt128 PositionOf(ObjectKey key, string? separator) =>
        PositionOf(key.Bucket, PartitionNames.PartitionOf(key.Key, separator));

    /// <summary>The position of a node's token of a number, from 0: MD5 of <c>node#index</c> in UTF-8.</summary>
    public static UInt128 TokenOf(string node, int index) => Md5.Of(Encoding.UTF8.GetBytes($"{node}#{index}"));

    /// <summary>The key range that a position lies in: its top log2(<paramref name="keyRanges"/>) bits.</summary>
    /// <exception cref="ArgumentOutOfRangeException">No cluster is cut into that many key ranges.</exception>
    public static int RangeOf(UInt128 position, int keyRanges)
    {
        CheckKeyRanges(keyRanges);
        return KeyPosition.RangeOf(position, keyRanges);
    }

    /// <summary>The key range of a key in a bucket with that separator, or with none.</summary>
    public static int RangeOf(ObjectKey key, string? separator, int keyRanges) => RangeOf(PositionOf(key, separator), keyRanges);

    /// <summary>True if a key of a bucket that has or had partitions belongs in another range.</summary>
    public static bool IsMisplaced(ObjectKey key, BucketEntry? bucket, int range, int keyRanges) =>
        bucket is { WasPartitioned: true } && RangeOf(key, bucket.Properties?.PartitionBy, keyRanges) != range;

    /// <summary>The key range of a key in a bucket without partitions.</summary>
    /// <exception cref="ArgumentException">The bucket contains a NUL, or no cluster is cut into that many key ranges.</exception>
    public static int RangeOf(ReadOnlySpan<char> bucket, ReadOnlySpan<char> key, int keyRanges) =>
        RangeOf(PositionOf(bucket, key), keyRanges);

    /// <summary>The first position of a key range.</summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such key range.</exception>
    public static UInt128 StartOf(int range, int keyRanges)
    {
        CheckKeyRanges(keyRanges);
        ArgumentOutOfRangeException.ThrowIfNegative(range);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(range, keyRanges);
        return (UInt128)(uint)range << (128 - BitOperations.Log2((uint)keyRanges));
    }

    private static void CheckKeyRanges(int keyRanges)
    {
        if (!IsKeyRangeCount(keyRanges))
            throw new ArgumentOutOfRangeException(nameof(keyRanges), keyRanges, $"A power of two from {MinKeyRanges} to {MaxKeyRanges}.");
    }
}

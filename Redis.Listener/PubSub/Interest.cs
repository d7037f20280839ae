using System.Buffers.Binary;
using System.Numerics;

namespace OrleansKv.Redis.Listener.PubSub;

/// <summary>What a node tells publishers of its subscriptions: hashes of its channels, and its patterns. It may claim too much.</summary>
internal sealed class Interest(HashSet<uint> channels, byte[][] patterns, bool isAll)
{
    /// <summary>With more, a node asks for all messages.</summary>
    public const int MaxChannels = 4_096, MaxPatterns = 32;

    public static Interest All { get; } = new([], [], isAll: true);

    public static Interest Of(IEnumerable<byte[]> channels, byte[][] patterns) => new([.. channels.Select(HashOf)], patterns, isAll: false);

    public static Interest Read(byte[][] words) => words is [var hashes, .. var patterns]
        ? new([.. hashes.Chunk(sizeof(uint)).Select(static hash => BinaryPrimitives.ReadUInt32LittleEndian(hash))], patterns, isAll: false)
        : All;

    public byte[][] Write()
    {
        if (isAll) return [];
        var hashes = new byte[channels.Count * sizeof(uint)];
        foreach (var (i, hash) in channels.Index()) BinaryPrimitives.WriteUInt32LittleEndian(hashes.AsSpan(i * sizeof(uint)), hash);
        return [hashes, .. patterns];
    }

    public bool Covers(byte[] channel) =>
        isAll || channels.Contains(HashOf(channel)) || Array.Exists(patterns, pattern => Glob.Matches(pattern, channel));

    private static uint HashOf(byte[] channel) => channel.Aggregate(0U, BitOperations.Crc32C);
}

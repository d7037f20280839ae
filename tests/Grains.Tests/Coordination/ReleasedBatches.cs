using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Writes the calls of a batch as releases without links do.</summary>
internal static class ReleasedBatches
{
    public static byte[] Head(int range, long ringVersion, uint argument, ObjectKey key) =>
        [.. Number(range), .. Number(ringVersion), .. Number(argument), .. Text(key.Bucket), .. Text(key.Key)];

    public static byte[] Merge(int range, MergeCommand command)
    {
        var set = new byte[VersionSetCodec.MaxLengthOf(command.Set)];
        var length = VersionSetCodec.Write(command.Set, set);
        return [.. Head(range, command.RingVersion, (uint)command.Conflict, command.Key), .. Number(length), .. set[..length]];
    }

    private static byte[] Text(string ascii) => [.. Number(ascii.Length), .. ascii.Select(static c => (byte)c)];

    private static byte[] Number(long number)
    {
        var bytes = new byte[Varint.MaxLength];
        return bytes[..Varint.Write((ulong)number, bytes)];
    }
}

using System.Buffers;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination;

/// <summary>Version sets in messages, encoded as in the log.</summary>
internal static class EncodedSets
{
    public static CallBatch Encode(VersionSet set)
    {
        var buffer = ArrayPool<byte>.Shared.Rent((int)VersionSetCodec.MaxLengthOf(set));
        var bytes = ImmutableArray.Create(buffer, 0, VersionSetCodec.Write(set, buffer));
        ArrayPool<byte>.Shared.Return(buffer);
        return new CallBatch(bytes);
    }

    /// <exception cref="FormatException">The bytes are no version set.</exception>
    public static VersionSet Decode(CallBatch bytes) =>
        VersionSetCodec.TryRead(bytes.Value.AsSpan(), out var set) ? set : throw new FormatException("A version set arrived damaged.");

    public static MergeCommand CommandOf(string bucket, ConflictPolicy conflict, BulkMerge merge, long? kindVersion = null) =>
        new(new(bucket, merge.Key.Key), Decode(merge.Set), conflict, merge.Key.RingVersion)
        {
            IsNewWrite = true,
            KindVersion = kindVersion,
        };
}

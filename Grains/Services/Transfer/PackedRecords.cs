using System.Buffers;
using System.Text;
using OrleansKv.Storage.Log;
using OrleansKv.Transfer;

namespace OrleansKv.Services.Transfer;

/// <summary>
/// Records in messages. Each is its bucket, its key and its version set as in the log, all behind their lengths. That costs less than
/// serializing the objects.
/// </summary>
internal static class PackedRecords
{
    /// <summary>Larger arrays would go to the large object heap, and cause full collections.</summary>
    internal const int ChunkBytes = 64 * 1024;

    public static ImmutableArray<CallBatch> Pack(IEnumerable<KeyVersions> records)
    {
        var chunks = ImmutableArray.CreateBuilder<CallBatch>();
        var (buffer, at) = (ArrayPool<byte>.Shared.Rent(ChunkBytes), 0);
        foreach (var (key, set) in records)
        {
            var most = checked((int)ExchangeSize.Of(key, set) + (3 * Varint.MaxLength));
            if (at + most > ChunkBytes) EndChunk();
            if (most > buffer.Length)
            {
                ArrayPool<byte>.Shared.Return(buffer);
                buffer = ArrayPool<byte>.Shared.Rent(most);
            }

            at += Varint.WriteText(key.Bucket, buffer.AsSpan(at));
            at += Varint.WriteText(key.Key, buffer.AsSpan(at));
            var body = buffer.AsSpan(at + Varint.MaxLength);
            var length = VersionSetCodec.Write(set, body);
            at += Varint.Write((ulong)length, buffer.AsSpan(at));
            body[..length].CopyTo(buffer.AsSpan(at));
            at += length;
        }

        EndChunk();
        ArrayPool<byte>.Shared.Return(buffer);
        return chunks.DrainToImmutable();

        void EndChunk()
        {
            if (at > 0) chunks.Add(new CallBatch(ImmutableArray.Create(buffer, 0, at)));
            at = 0;
        }
    }

    /// <exception cref="FormatException">The bytes are not whole records.</exception>
    public static ImmutableArray<KeyVersions> Unpack(ImmutableArray<CallBatch> chunks)
    {
        var (records, name) = (ImmutableArray.CreateBuilder<KeyVersions>(), "");
        foreach (var chunk in chunks)
        {
            for (var bytes = chunk.Value.AsSpan(); !bytes.IsEmpty;)
            {
                if (!Varint.TryReadBytes(ref bytes, out var bucket) || !Varint.TryReadBytes(ref bytes, out var key)
                    || !Varint.TryReadBytes(ref bytes, out var body) || !VersionSetCodec.TryRead(body, out var set))
                    throw new FormatException("A batch of records arrived damaged.");
                if (!Ascii.Equals(bucket, name)) name = Encoding.UTF8.GetString(bucket);
                records.Add(new KeyVersions(new ObjectKey(name, Encoding.UTF8.GetString(key)), set));
            }
        }

        return records.DrainToImmutable();
    }

    /// <summary>All get the ring version, ticket and hints of the first, which is the oldest.</summary>
    public static PackedMerges Pack(ImmutableArray<MergeCommand> merges) => new(
        Pack(merges.Select(static merge => new KeyVersions(merge.Key, merge.Set))),
        new CallBatch(ImmutableArray.CreateRange(merges, static merge => (byte)merge.Conflict)),
        merges[0].RingVersion, merges[0].RepairTicket, merges[0].StandIn);

    /// <exception cref="FormatException">The bytes are not whole records.</exception>
    public static ImmutableArray<MergeCommand> Unpack(PackedMerges merges) =>
    [
        .. Unpack(merges.Records).Select((record, i) =>
            new MergeCommand(record.Key, record.Set, (ConflictPolicy)merges.Conflicts.Value[i], merges.RingVersion, merges.StandIn)
            {
                RepairTicket = merges.RepairTicket,
            }),
    ];
}

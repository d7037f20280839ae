using System.Text;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Coordination.Batches;

/// <summary>
/// A call of a replica that may share a message with others. A batch is the bytes of its calls, one after the other. Its answer has one
/// byte for each call.
/// </summary>
internal abstract class BatchedCall<TAnswer> : TaskCompletionSource<TAnswer>
{
    /// <summary>The most bytes that <see cref="Write"/> needs.</summary>
    public abstract long MaxLength { get; }

    /// <summary>Writes the call, and returns how many bytes it took.</summary>
    public abstract int Write(Span<byte> buffer);

    /// <summary>Sends a batch to this call's replica, which hands each call on within its node.</summary>
    public abstract ValueTask<CallBatch> SendBatchAsync(CallBatch batch);

    /// <summary>What the call's byte of the answer means.</summary>
    public abstract TAnswer AnswerOf(byte status);

    /// <summary>Sends the call in a message of its own.</summary>
    public abstract ValueTask<TAnswer> SendAloneAsync();
}

/// <summary>A merge for a home replica: a head with the conflict policy, a length, and the version set as in the log.</summary>
internal sealed class BatchedMerge(IKeyRangeGrain replica, int range, MergeCommand command) : BatchedCall<WriteStatus>
{
    public override long MaxLength { get; } =
        CallHead.MaxLengthOf(command.Key) + Varint.MaxLength + VersionSetCodec.MaxLengthOf(command.Set);

    /// <exception cref="FormatException">The bytes are no merge.</exception>
    public static (int Range, MergeCommand Command) Read(ref ReadOnlySpan<byte> bytes)
    {
        var head = CallHead.Read(ref bytes);
        return Varint.TryReadBytes(ref bytes, out var body) && VersionSetCodec.TryRead(body, out var set)
            ? (head.Range, new MergeCommand(head.Key, set, (ConflictPolicy)head.Argument, head.RingVersion))
            : throw new FormatException("A version set in a batch is damaged.");
    }

    public override int Write(Span<byte> buffer)
    {
        var at = new CallHead(range, command.RingVersion, (uint)command.Conflict, command.Key).Write(buffer);
        // The length is known only after the set is written, which is then moved up to it.
        var set = buffer[(at + Varint.MaxLength)..];
        var length = VersionSetCodec.Write(command.Set, set);
        at += Varint.Write((ulong)length, buffer[at..]);
        set[..length].CopyTo(buffer[at..]);
        return at + length;
    }

    public override ValueTask<CallBatch> SendBatchAsync(CallBatch batch) => replica.MergeBatchAsync(batch);

    public override WriteStatus AnswerOf(byte status) => (WriteStatus)status;

    public override ValueTask<WriteStatus> SendAloneAsync() => replica.MergeAsync(command);
}

/// <summary>The question whether a replica holds the version set of a digest: a head with that digest.</summary>
internal sealed class BatchedRead(IKeyRangeGrain replica, CallHead head) : BatchedCall<ReadReply>
{
    public override long MaxLength => CallHead.MaxLengthOf(head.Key);

    public override int Write(Span<byte> buffer) => head.Write(buffer);

    public override ValueTask<CallBatch> SendBatchAsync(CallBatch batch) => replica.CompareBatchAsync(batch);

    /// <summary>It does not say that the replica is complete. Only strict reads need that, and they send no digest.</summary>
    public override ReadReply AnswerOf(byte status) => new((ReadStatus)status, null, CompleteUpTo: 0);

    public override ValueTask<ReadReply> SendAloneAsync() => replica.ReadUnlessAsync(head.Key, head.RingVersion, head.Argument);
}

/// <summary>What each call in a batch begins with: three varints, then bucket and key, each behind its length.</summary>
internal readonly record struct CallHead(int Range, long RingVersion, uint Argument, ObjectKey Key)
{
    public static int MaxLengthOf(ObjectKey key) =>
        (5 * Varint.MaxLength) + Encoding.UTF8.GetMaxByteCount(key.Bucket.Length + key.Key.Length);

    /// <exception cref="FormatException">The bytes are no head.</exception>
    public static CallHead Read(ref ReadOnlySpan<byte> bytes) =>
        Varint.TryRead(ref bytes, out var range) && Varint.TryRead(ref bytes, out var ring) && Varint.TryRead(ref bytes, out var argument)
        && Varint.TryReadBytes(ref bytes, out var bucket) && Varint.TryReadBytes(ref bytes, out var key)
            ? new((int)range, (long)ring, (uint)argument, new ObjectKey(Encoding.UTF8.GetString(bucket), Encoding.UTF8.GetString(key)))
            : throw new FormatException("A call in a batch is damaged.");

    public int Write(Span<byte> buffer)
    {
        var at = Varint.Write((ulong)Range, buffer);
        at += Varint.Write((ulong)RingVersion, buffer[at..]);
        at += Varint.Write(Argument, buffer[at..]);
        at += Varint.WriteText(Key.Bucket, buffer[at..]);
        return at + Varint.WriteText(Key.Key, buffer[at..]);
    }
}

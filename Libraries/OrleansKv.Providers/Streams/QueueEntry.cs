using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Streams;

/// <summary>One call of <c>OnNextAsync</c> or <c>OnNextBatchAsync</c>. Without events it only tells a queue's reader of a stream.</summary>
/// <param name="Stream">Its stream.</param>
/// <param name="Count">How many events it has.</param>
/// <param name="Events">An array of objects, by Orleans' serializer.</param>
/// <param name="Context">The sender's request context, by the same; empty for none.</param>
internal sealed record Send(StreamId Stream, int Count, ReadOnlyMemory<byte> Events = default, ReadOnlyMemory<byte> Context = default)
{
    /// <summary>At least what it takes in an entry.</summary>
    public int Bytes => 20 + Stream.FullKey.Length + Events.Length + Context.Length;
}

/// <summary>The sends that one process has appended to a queue together. Or a run of numbers that have no entry any more.</summary>
/// <param name="Number">Its number in the queue's partition.</param>
/// <param name="SentAt">By the sender's clock.</param>
/// <param name="Sends">In the order of their calls.</param>
internal sealed record QueueEntry(long Number, DateTimeOffset SentAt, Send[] Sends)
{
    /// <summary>Part of the stored format: a send's sequence number is its entry's number times this, plus its place there.</summary>
    public const int MaxSends = 1_024;

    private const byte Format = 1;

    /// <summary>The number of the entry that follows.</summary>
    public long Next { get; private init; } = Number + 1;

    public bool IsMissing { get; private init; }

    /// <summary>The stored bytes, if they are no entry of this format.</summary>
    public ReadOnlyMemory<byte>? Unreadable { get; private init; }

    public int Bytes { get; private init; }

    public static long SequenceOf(long number, int place = 0) => (number * MaxSends) + place;

    public static QueueEntry Missing(long from, long before) => new(from, default, []) { Next = before, IsMissing = true };

    public static byte[] Write(DateTimeOffset sentAt, List<Send> sends)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Format);
        writer.Write(sentAt.ToUnixTimeMilliseconds());
        foreach (var send in sends)
        {
            writer.WriteField(send.Stream.Namespace.Span);
            writer.WriteField(send.Stream.Key.Span);
            writer.Write7BitEncodedInt(send.Count);
            writer.WriteField(send.Events.Span);
            writer.WriteField(send.Context.Span);
        }

        return bytes.ToArray();
    }

    public static QueueEntry Read(long number, ReadOnlyMemory<byte> stored)
    {
        var bytes = stored.ToArray();
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            if (reader.ReadByte() != Format) return AsUnreadable();
            var (sentAt, sends) = (DateTimeOffset.FromUnixTimeMilliseconds(reader.ReadInt64()), new List<Send>());
            while (reader.BaseStream.Position < bytes.Length)
            {
                var stream = StreamId.Create(reader.ReadField(bytes).Span, reader.ReadField(bytes).Span);
                sends.Add(new(stream, reader.Read7BitEncodedInt(), reader.ReadField(bytes), reader.ReadField(bytes)));
            }

            return sends.Count is 0 or > MaxSends ? AsUnreadable() : new(number, sentAt, [.. sends]) { Bytes = bytes.Length };
        }
        catch (Exception exception) when (BinaryFields.IsMalformed(exception))
        {
            return AsUnreadable();
        }

        QueueEntry AsUnreadable() => new(number, default, []) { Unreadable = bytes, Bytes = bytes.Length };
    }
}

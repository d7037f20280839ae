using System.IO.Compression;
using OrleansKv.Providers.Tables;

namespace OrleansKv.Providers.Journals;

/// <summary>The events of one call, such as <c>RaiseEvents</c>. They are stored all or none.</summary>
/// <param name="Count">How many.</param>
/// <param name="Length">The bytes of their list, as the serializer has made it.</param>
/// <param name="Stored">That list. It is compressed with Brotli if it is shorter than <paramref name="Length"/>.</param>
internal sealed record EventFrame(int Count, int Length, ReadOnlyMemory<byte> Stored)
{
    /// <summary>Leaves room for the head of an entry.</summary>
    public const int MaxBytes = EntryLog.MaxBytes - 1_024;

    /// <summary>JSON names each event's type, so a long list shrinks to a small part. A short one stays readable.</summary>
    private const int CompressedFrom = 2_048;

    public static EventFrame Of(int count, ReadOnlyMemory<byte> list)
    {
        if (list.Length < CompressedFrom) return new(count, list.Length, list);
        var packed = new byte[list.Length - 1];
        var isShorter = BrotliEncoder.TryCompress(list.Span, packed, out var length, quality: 2, window: 22);
        return new(count, list.Length, isShorter ? packed[..length] : list);
    }

    /// <exception cref="InvalidDataException">It is damaged.</exception>
    public BinaryData Unpack()
    {
        if (Stored.Length == Length) return new(Stored);
        var list = new byte[Length];
        return BrotliDecoder.TryDecompress(Stored.Span, list, out var length) && length == Length
            ? new(list)
            : throw new InvalidDataException("Events of the journal cannot be decompressed.");
    }
}

internal enum EntryKind : byte
{
    Events,

    /// <summary>Events from <c>LogStorage</c>, of which more follow.</summary>
    Copied,

    /// <summary>The journal begins again at version 0.</summary>
    Cleared,
}

/// <summary>One append to a grain's journal.</summary>
/// <param name="Number">Its number in the grain's partition.</param>
/// <param name="Id">Lets its writer recognize it after an unknown outcome.</param>
/// <param name="Kind">What it is.</param>
/// <param name="Version">The grain's version before its events.</param>
/// <param name="Frames">Its events.</param>
internal sealed record JournalEntry(long Number, Guid Id, EntryKind Kind, int Version, List<EventFrame> Frames)
{
    private const byte Format = 1;

    /// <summary>The grain's version after its events.</summary>
    public int End { get; } = checked(Version + Frames.Sum(static frame => frame.Count));

    /// <exception cref="InvalidDataException">The bytes are no entry of this format.</exception>
    public static JournalEntry Read(long number, ReadOnlyMemory<byte> stored)
    {
        var bytes = stored.ToArray();
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            if (reader.ReadByte() != Format) throw new FormatException("It has an unknown format.");
            var (kind, id, version) = ((EntryKind)reader.ReadByte(), new Guid(reader.ReadBytes(16)), reader.Read7BitEncodedInt());
            var frames = new List<EventFrame>();
            while (reader.BaseStream.Position < bytes.Length)
                frames.Add(new(reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt(), reader.ReadField(bytes)));
            return new(number, id, kind, version, frames);
        }
        catch (Exception exception) when (BinaryFields.IsMalformed(exception))
        {
            throw new InvalidDataException($"Entry {number} of the journal is damaged, or of a later release.", exception);
        }
    }

    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write([Format, (byte)Kind, .. Id.ToByteArray()]);
        writer.Write7BitEncodedInt(Version);
        foreach (var frame in Frames)
        {
            writer.Write7BitEncodedInt(frame.Count);
            writer.Write7BitEncodedInt(frame.Length);
            writer.WriteField(frame.Stored.Span);
        }

        return bytes.ToArray();
    }
}

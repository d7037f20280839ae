using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Storage.Log;

/// <summary>
/// The bytes of a version set in a record. Numbers without a length are varints:
/// <code>
/// length of the context, the context (as in a context token)
/// number of siblings; of each:
///   actor of the dot: 1 + its index in the context's vector, or 0, length of the node's name, the name, epoch (8 bytes)
///   counter of the dot, timestamp (8 bytes), checksum of the value (4 bytes), flags (1: tombstone, 2: has a media type, 4: expires),
///   [length of the media type, the media type], [expiry (8 bytes)], length of the value, the value
/// the receipts, if there are any, up to the end
/// </code>
/// Equal sets have equal bytes.
/// </summary>
internal static class VersionSetCodec
{
    private const byte Tombstone = 1;
    private const byte HasContentType = 2;
    private const byte Expires = 4;
    private const byte AllFlags = Tombstone | HasContentType | Expires;
    private const int FixedBytesPerSibling = (5 * Varint.MaxLength) + sizeof(ulong) + (2 * sizeof(long)) + sizeof(uint) + 1;
    private const int MinBytesPerSibling = 16;

    internal static long MaxLengthOf(VersionSet set)
    {
        long length = (2 * Varint.MaxLength) + ContextPayload.MaxLengthOf(set.Context) + (set.Receipts?.Length ?? 0);
        foreach (var version in set.Siblings)
        {
            length += FixedBytesPerSibling + Encoding.UTF8.GetMaxByteCount(version.Dot.Actor.Node.Length) + version.Content.Value.Length;
            if (version.Content.ContentType is { } type) length += Encoding.UTF8.GetMaxByteCount(type.Length);
        }

        return length;
    }

    /// <summary>Writes a set into a buffer of at least <see cref="MaxLengthOf"/> bytes and returns how many it took.</summary>
    internal static int Write(VersionSet set, Span<byte> buffer)
    {
        // The length stands before the context but is known after it: written behind the room it may take, then moved up.
        var contextLength = ContextPayload.Write(set.Context, buffer[Varint.MaxLength..]);
        var at = Varint.Write((ulong)contextLength, buffer);
        buffer.Slice(Varint.MaxLength, contextLength).CopyTo(buffer[at..]);
        at += contextLength;
        at += Varint.Write((ulong)set.Siblings.Length, buffer[at..]);
        foreach (var version in set.Siblings) at += WriteSibling(version, set.Context.Vector.AsSpan(), buffer[at..]);
        set.Receipts.AsSpan().CopyTo(buffer[at..]);
        return at + (set.Receipts?.Length ?? 0);
    }

    /// <summary>Reads what <see cref="Write"/> wrote, all of the bytes.</summary>
    internal static bool TryRead(ReadOnlySpan<byte> bytes, out VersionSet set)
    {
        set = VersionSet.Empty;
        if (!Varint.TryReadBytes(ref bytes, out var payload) || !ContextPayload.TryRead(payload, out var context)) return false;
        if (!Varint.TryRead(ref bytes, out var count) || count > (ulong)(bytes.Length / MinBytesPerSibling)) return false;
        var siblings = new VersionedValue[(int)count];
        for (var i = 0; i < siblings.Length; i++)
        {
            if (!TryReadSibling(ref bytes, context.Vector.AsSpan(), isWanted: true, out _, out var version)) return false;
            siblings[i] = version!;
        }

        if (!WriteReceipts.IsWellFormed(bytes)) return false;
        var receipts = bytes.IsEmpty ? null : bytes.ToArray();
        set = new VersionSet(context, ImmutableCollectionsMarshal.AsImmutableArray(siblings)) { Receipts = receipts };
        return true;
    }

    /// <summary>The number of siblings, without reading them; 0 where the bytes are no set.</summary>
    internal static ulong CountSiblings(ReadOnlySpan<byte> bytes) =>
        Varint.TryReadBytes(ref bytes, out _) && Varint.TryRead(ref bytes, out var count) ? count : 0;

    /// <summary>What <see cref="LiveValues.MayEnd"/> says of the set that <see cref="Write"/> wrote, without reading all of it.</summary>
    internal static bool MayEnd(ReadOnlySpan<byte> bytes)
    {
        if (!Varint.TryReadBytes(ref bytes, out _) || !Varint.TryRead(ref bytes, out var count)) return false;
        for (var i = 0UL; i < count; i++)
        {
            if (!TryReadSibling(ref bytes, default, isWanted: false, out var flags, out _) || (flags & (Tombstone | Expires)) == 0) return false;
        }

        return count > 0;
    }

    /// <summary>False if the set surely has no intent. It copies nothing.</summary>
    internal static bool MayHaveIntent(ReadOnlySpan<byte> bytes) =>
        Varint.TryReadBytes(ref bytes, out _) && Varint.TryRead(ref bytes, out var count) && count == RegisterRecords.Siblings
        && TryReadSibling(ref bytes, default, isWanted: false, out _, out _)
        && Varint.TryRead(ref bytes, out _) && Varint.TryRead(ref bytes, out _) && bytes.Length > sizeof(long) + sizeof(uint)
        && bytes[(sizeof(long) + sizeof(uint))..] is [Tombstone, .. var rest]
        && Varint.TryReadBytes(ref rest, out var notes) && notes is [RegisterRecords.FormatWithIntent, ..];

    private static int WriteSibling(VersionedValue version, ReadOnlySpan<VectorEntry> vector, Span<byte> buffer)
    {
        var content = version.Content;
        var at = WriteActor(version.Dot.Actor, vector, buffer);
        at += Varint.Write(version.Dot.Counter, buffer[at..]);
        BinaryPrimitives.WriteInt64LittleEndian(buffer[at..], version.Written.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(buffer[(at + 8)..], content.Checksum);
        at += 12;
        buffer[at++] = FlagsOf(content);
        if (content.ContentType is { } type) at += Varint.WriteText(type, buffer[at..]);
        if (content.ExpiresAt is { } expiry)
        {
            BinaryPrimitives.WriteInt64LittleEndian(buffer[at..], expiry);
            at += sizeof(long);
        }

        at += Varint.Write((ulong)content.Value.Length, buffer[at..]);
        content.Value.AsSpan().CopyTo(buffer[at..]);
        return at + content.Value.Length;
    }

    private static byte FlagsOf(ValueContent content) =>
        (byte)((content.IsTombstone ? Tombstone : 0) | (content.ContentType is null ? 0 : HasContentType) | (content.ExpiresAt is null ? 0 : Expires));

    private static int WriteActor(Actor actor, ReadOnlySpan<VectorEntry> vector, Span<byte> buffer)
    {
        for (var i = 0; i < vector.Length; i++)
        {
            if (vector[i].Actor == actor) return Varint.Write((ulong)i + 1, buffer);
        }

        buffer[0] = 0;
        return 1 + ContextPayload.WriteActor(actor, previousNode: null, buffer[1..]);
    }

    /// <summary>Reads a sibling; of one that nobody wants, only the flags. False when its actor is none of the context's vector.</summary>
    private static bool TryReadSibling(ref ReadOnlySpan<byte> bytes, ReadOnlySpan<VectorEntry> vector, bool isWanted, out byte flags, out VersionedValue? version)
    {
        (flags, version) = (0, null);
        scoped ReadOnlySpan<byte> node = default, type = default;
        var (epoch, expiry) = (0UL, default(long?));
        if (!Varint.TryRead(ref bytes, out var place)) return false;
        if (place == 0)
        {
            if (!Varint.TryReadBytes(ref bytes, out node) || bytes.Length < sizeof(ulong)) return false;
            epoch = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            bytes = bytes[sizeof(ulong)..];
        }

        if (!Varint.TryRead(ref bytes, out var counter) || bytes.Length < 13) return false;
        var written = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        var checksum = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        flags = bytes[12];
        bytes = bytes[13..];
        if ((flags & ~AllFlags) != 0) return false;
        if ((flags & HasContentType) != 0 && !Varint.TryReadBytes(ref bytes, out type)) return false;
        if ((flags & Expires) != 0)
        {
            if (bytes.Length < sizeof(long)) return false;
            expiry = BinaryPrimitives.ReadInt64LittleEndian(bytes);
            bytes = bytes[sizeof(long)..];
        }

        if (!Varint.TryReadBytes(ref bytes, out var value)) return false;
        if (!isWanted) return true;
        if (place > (ulong)vector.Length) return false;
        var actor = place > 0 ? vector[(int)place - 1].Actor : new Actor(Encoding.UTF8.GetString(node), epoch);
        var mediaType = (flags & HasContentType) == 0 ? null : Encoding.UTF8.GetString(type);
        version = new VersionedValue(
            new Dot(actor, counter), new HybridTimestamp(written), new ValueContent([.. value], mediaType, checksum, (flags & Tombstone) != 0, expiry));
        return true;
    }
}

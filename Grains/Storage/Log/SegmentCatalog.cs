using System.Buffers.Binary;
using System.Text;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>
/// The first bytes of a segment: the same block twice, so that damage to one copy costs nothing. In little endian:
/// <code>
/// 0  "OKVSTLOG" (8 bytes)        36 end of the data of the segment before (4 bytes)
/// 8  format version (4 bytes)    40 this segment's preallocated length (4 bytes)
/// 12 CRC32C of all else (4)      44 1 if acknowledgements may come before the sync (4 bytes)
/// 16 the store's id (8 bytes)    48 length of the node's name (4 bytes), the name as UTF-8, zeros
/// 24 the store's epoch (8)
/// 32 the segment's number (4)
/// </code>
/// Every format version keeps the first 16 bytes, the block's length and its checksum.
/// </summary>
internal sealed record SegmentHeader(
    ulong StoreId, string Node, ulong Epoch, int Number, int PreviousEnd, int Capacity, bool IsRelaxed,
    uint Version = SegmentHeader.OldestVersion)
{
    internal const int Bytes = 2 * BlockBytes;
    internal const uint OldestVersion = 1, CurrentVersion = 3;
    internal const int MaxNodeBytes = BlockBytes - NameOffset;
    private const int BlockBytes = 512;
    private const int NameOffset = 52;
    private const int StampOffset = BlockBytes - 8;

    /// <summary>The file's <see cref="IStoreDirectory.GetStampAsync">stamp</see> when it was made; 0 up to release 0.2.0.</summary>
    internal uint Stamp { get; init; }

    /// <summary>The newest segment that a start has found to be a copy; 0 if none has.</summary>
    internal int LastCopied { get; init; }

    internal byte[] Encode()
    {
        var bytes = new byte[Bytes];
        var block = bytes.AsSpan(0, BlockBytes);
        "OKVSTLOG"u8.CopyTo(block);
        BinaryPrimitives.WriteUInt32LittleEndian(block[8..], Version);
        BinaryPrimitives.WriteUInt64LittleEndian(block[16..], StoreId);
        BinaryPrimitives.WriteUInt64LittleEndian(block[24..], Epoch);
        BinaryPrimitives.WriteInt32LittleEndian(block[32..], Number);
        BinaryPrimitives.WriteInt32LittleEndian(block[36..], PreviousEnd);
        BinaryPrimitives.WriteInt32LittleEndian(block[40..], Capacity);
        BinaryPrimitives.WriteInt32LittleEndian(block[44..], IsRelaxed ? 1 : 0);
        // The longest names overwrite these two. Such a store counts as a copy at each start.
        BinaryPrimitives.WriteUInt32LittleEndian(block[StampOffset..], Stamp);
        BinaryPrimitives.WriteInt32LittleEndian(block[(StampOffset + 4)..], LastCopied);
        BinaryPrimitives.WriteInt32LittleEndian(block[48..], Encoding.UTF8.GetBytes(Node, block[NameOffset..]));
        BinaryPrimitives.WriteUInt32LittleEndian(block[12..], Checksum(block));
        block.CopyTo(bytes.AsSpan(BlockBytes));
        return bytes;
    }

    /// <summary>Reads the first whole copy; null when none is. Of a later format version, only the version is read.</summary>
    /// <param name="bytes">The file's first <see cref="Bytes"/> bytes, or all it has.</param>
    /// <param name="damagedCopies">How many copies are not whole.</param>
    internal static SegmentHeader? Read(ReadOnlySpan<byte> bytes, out int damagedCopies)
    {
        var first = bytes.Length >= BlockBytes ? ReadBlock(bytes[..BlockBytes]) : null;
        var second = bytes.Length >= Bytes ? ReadBlock(bytes[BlockBytes..Bytes]) : null;
        damagedCopies = (first is null ? 1 : 0) + (second is null ? 1 : 0);
        return first ?? second;
    }

    private static SegmentHeader? ReadBlock(ReadOnlySpan<byte> block)
    {
        if (!block.StartsWith("OKVSTLOG"u8) || BinaryPrimitives.ReadUInt32LittleEndian(block[12..]) != Checksum(block)) return null;
        var version = BinaryPrimitives.ReadUInt32LittleEndian(block[8..]);
        if (version is < OldestVersion or > CurrentVersion) return new SegmentHeader(0, "", 0, 0, 0, 0, false, version);
        return new SegmentHeader(
            BinaryPrimitives.ReadUInt64LittleEndian(block[16..]),
            Encoding.UTF8.GetString(block.Slice(NameOffset, Math.Clamp(BinaryPrimitives.ReadInt32LittleEndian(block[48..]), 0, MaxNodeBytes))),
            BinaryPrimitives.ReadUInt64LittleEndian(block[24..]),
            BinaryPrimitives.ReadInt32LittleEndian(block[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(block[36..]),
            BinaryPrimitives.ReadInt32LittleEndian(block[40..]),
            BinaryPrimitives.ReadInt32LittleEndian(block[44..]) != 0, version)
        {
            Stamp = BinaryPrimitives.ReadUInt32LittleEndian(block[StampOffset..]),
            LastCopied = BinaryPrimitives.ReadInt32LittleEndian(block[(StampOffset + 4)..]),
        };
    }

    private static uint Checksum(ReadOnlySpan<byte> block) => ~Crc32C.Append(Crc32C.Append(uint.MaxValue, block[..12]), block[16..]);
}

/// <summary>Finds a store's segments and refuses those that are not this node's to read.</summary>
internal static class SegmentCatalog
{
    /// <summary>Opens all segments of a node's store, or of anybody's, in ascending order of their numbers.</summary>
    /// <exception cref="StoreUnusableException">They are of a later format, of another node, of several stores, or without any header.</exception>
    internal static async ValueTask<List<Segment>> OpenAsync(IStoreDirectory directory, string? node)
    {
        var (segments, files) = (new List<Segment>(), new List<IStoreFile>());
        try
        {
            foreach (var name in await directory.ListAsync())
            {
                if (Segment.NumberOf(name) is not { } number) continue;
                var file = await directory.OpenAsync(name);
                files.Add(file);
                var bytes = new byte[SegmentHeader.Bytes];
                var read = await file.ReadAsync(bytes, 0);
                segments.Add(new Segment(number, file, SegmentHeader.Read(bytes.AsSpan(0, read), out var damagedCopies), damagedCopies));
            }

            segments.Sort(static (left, right) => left.Number.CompareTo(right.Number));
            Check(segments, directory.Name, node);
            return segments;
        }
        catch
        {
            foreach (var file in files) await file.DisposeAsync();
            throw;
        }
    }

    private static void Check(List<Segment> segments, string directory, string? node)
    {
        Segment? first = null;
        foreach (var segment in segments)
        {
            if (segment.Header is not { } header) continue;
            if (header.Version is < SegmentHeader.OldestVersion or > SegmentHeader.CurrentVersion)
            {
                throw new StoreUnusableException(
                    $"{segment.Name} in {directory} has format version {header.Version}; this program reads versions up to "
                    + $"{SegmentHeader.CurrentVersion}. Start the version that wrote it, or a later one.");
            }

            if ((node ?? first?.Header!.Node ?? header.Node) != header.Node)
            {
                throw new StoreUnusableException(
                    $"{directory} is the store of the node '{header.Node}', not of '{node}'. Start the node under its name, or give '{node}' a directory of its own.");
            }

            first ??= segment;
            if (header.StoreId != first.Header!.StoreId)
                throw new StoreUnusableException($"{first.Name} and {segment.Name} in {directory} are of different stores. Move the one that does not belong there away.");
            if (header.Number != segment.Number)
                throw new StoreUnusableException($"{segment.Name} in {directory} was {Segment.NameOf(header.Number)} when it was written. Give it that name again.");
        }

        if (segments.Count > 0 && first is null)
        {
            throw new StoreUnusableException(
                $"No segment in {directory} has a readable header, so nothing in it can be trusted. Restore the files, or move them away and start empty: the other replicas fill the node again.");
        }
    }
}

using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;
using OrleansKv.Pacing;
using OrleansKv.Replicas;
using OrleansKv.Storage.Files;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.Log;

/// <summary>
/// Writes what the index says of the full segments into a file, so that an opening reads that and only later segments. A snapshot
/// stays right for ever: what is written of a key later, its copies by compaction too, is in later segments, and a segment is removed only when
/// that is so for all of its records.
/// </summary>
internal sealed class IndexSnapshots(
    IStoreDirectory directory, string node, SegmentLog log, GroupCommit<PendingRecord> commits, RecoveredLog state, LogStoreOptions options,
    ILogger logger)
{
    /// <summary>Each snapshot has all keys again. Snapshots come further apart as they grow, so that writes cost about the same.</summary>
    private const int LogBytesPerSnapshotByte = 16;

    /// <summary>An opening reads so much log in a few seconds. It is to read more only where the snapshot itself is larger.</summary>
    private const long QuickLogBytes = 512L * 1024 * 1024;

    private const int KeysAtOnce = 2_048;

    private int _triedFor;

    /// <summary>Writes a snapshot when enough of the log is not covered; a failure is said, and the next full segment brings another try.</summary>
    /// <param name="pace">Holds back the writing; null for none.</param>
    /// <param name="cancellationToken">Ends it; the unfinished file is deleted at the next start.</param>
    internal async ValueTask WriteIfDueAsync(BackgroundPace? pace, CancellationToken cancellationToken)
    {
        var segments = log.Sealed();
        if (segments.Count == 0 || segments[^1].Number <= Math.Max(state.Covers, _triedFor)) return;
        var uncovered = segments.Where(segment => segment.Number > state.Covers).Sum(static segment => (long)segment.DataBytes);
        if (uncovered < Math.Max(options.SnapshotAfterBytes, LogBytesAfter(state.SnapshotBytes)) && !HoldsBackRemovals()) return;
        _triedFor = segments[^1].Number;
        try
        {
            await WriteAsync(_triedFor, pace, cancellationToken);
        }
        catch (Exception exception) when (exception is OperationCanceledException or OutOfMemoryException)
        {
            _triedFor = 0;
            throw;
        }
        catch (IOException exception)
        {
            logger.SnapshotNotWritten(directory.Name, exception);
            await TryDeleteAsync(SnapshotHeader.NameOf(_triedFor) + Segment.UnfinishedSuffix);
        }
    }

    /// <summary>How much log follows a snapshot until the next is due.</summary>
    internal static long LogBytesAfter(long snapshotBytes) =>
        Math.Max(snapshotBytes, Math.Min(LogBytesPerSnapshotByte * snapshotBytes, QuickLogBytes));

    /// <summary>Compaction must copy the removals that the present snapshot does not cover. With many, a new one costs less.</summary>
    internal bool HoldsBackRemovals() =>
        state.Snapshots.Count > 0 && state.HasManyRemovals(log.Sealed().Where(segment => segment.Number > state.Covers));

    private async ValueTask WriteAsync(int covers, BackgroundPace? pace, CancellationToken cancellationToken)
    {
        var name = SnapshotHeader.NameOf(covers);
        var unfinished = name + Segment.UnfinishedSuffix;
        var block = new byte[SnapshotBlock.HeadBytes + SnapshotBlock.MaxPayloadBytes];
        var payload = block.AsMemory(SnapshotBlock.HeadBytes);
        long bytes = 0, keys = 0, number = 0;
        await using (var file = await directory.CreateAsync(unfinished, 0))
        {
            var header = new SnapshotHeader(log.StoreId, node, covers).Encode();
            header.CopyTo(payload);
            await AddAsync(SnapshotBlock.Header, header.Length);
            foreach (var (range, index) in state.Indexes.OrderBy(static entry => entry.Key))
            {
                foreach (var entries in index.Scan(place => place.Segment <= covers).Chunk(KeysAtOnce))
                {
                    for (var next = 0; next < entries.Length;)
                        await AddAsync(SnapshotBlock.Entries, SnapshotEntries.Write(range, entries, ref next, payload.Span));
                    keys += entries.Length;
                }
            }

            foreach (var segment in log.Sealed().Where(segment => segment.Number <= covers))
            {
                if (state.Usage.Of(segment.Number).RemovalBytes is not (> 0 and var removals)) continue;
                BinaryPrimitives.WriteInt32LittleEndian(payload.Span, segment.Number);
                BinaryPrimitives.WriteInt32LittleEndian(payload.Span[sizeof(int)..], (int)removals);
                await AddAsync(SnapshotBlock.Removals, 2 * sizeof(int));
            }

            BinaryPrimitives.WriteInt64LittleEndian(payload.Span, keys);
            await AddAsync(SnapshotBlock.End, sizeof(long));
            await file.SyncAsync();

            async ValueTask AddAsync(int kind, int payloadLength)
            {
                var length = SnapshotBlock.Frame(block, number++, kind, payloadLength);
                await file.WriteAsync([block.AsMemory(0, length)], bytes);
                bytes += length;
                if (pace is not null) await pace.SpendAsync(length, cancellationToken);
            }
        }

        // The snapshot leaves out each key that has a later record. If a loss of power took that record, the key would be gone.
        if (log.HasUnsynced || log.HasUnsure) await commits.AppendAsync(PendingRecord.ForSync());
        // The file may have its name even if one of the next two calls fails.
        state.Snapshots.Add(covers);
        await directory.RenameAsync(unfinished, name);
        await directory.SyncAsync();
        (state.Covers, state.SnapshotBytes) = (covers, bytes);
        logger.SnapshotWritten(directory.Name, covers, keys, bytes);
        foreach (var old in state.Snapshots.OrderDescending().ToList())
            if (old != covers && await TryDeleteAsync(SnapshotHeader.NameOf(old))) state.Snapshots.Remove(old);
    }

    private async ValueTask<bool> TryDeleteAsync(string name)
    {
        try
        {
            await directory.DeleteAsync(name);
            // A loss of power must not bring the snapshot back: compaction may now forget removals that it does not cover.
            await directory.SyncAsync();
            return true;
        }
        catch (IOException exception)
        {
            // The next snapshot tries again. An unfinished one is deleted by the next start.
            logger.SnapshotNotDeleted(name, exception);
            return false;
        }
    }

    /// <summary>The segments that each snapshot of a directory covers, by its name; the newest first.</summary>
    internal static async ValueTask<List<int>> ListAsync(IStoreDirectory directory) =>
        [.. (await directory.ListAsync()).Select(SnapshotHeader.NumberOf).OfType<int>().OrderDescending()];

    /// <summary>
    /// What the newest usable snapshot says of keys; an empty log where there is none. One that is not whole in every block, or not of this
    /// store, counts for nothing: the segments say the same.
    /// </summary>
    internal static async ValueTask<RecoveredLog> ReadNewestAsync(
        IStoreDirectory directory, List<Segment> segments, long cacheBytes, ILogger logger)
    {
        var header = segments.Find(static segment => segment.Header is not null)?.Header;
        var numbers = await ListAsync(directory);
        if (header is null) return NewLog();
        foreach (var number in numbers)
        {
            var log = NewLog();
            if (await TryReadAsync(directory, number, segments[^1].Number, header, log) is not { } refusal) return log;
            logger.SnapshotRefused(SnapshotHeader.NameOf(number), refusal);
        }

        return NewLog();

        RecoveredLog NewLog() => new(header?.StoreId, cacheBytes) { Snapshots = [.. numbers] };
    }

    /// <summary>Reads a snapshot into a log; returns why it cannot be used, or null. One of the last segment is of another log.</summary>
    internal static async ValueTask<string?> TryReadAsync(
        IStoreDirectory directory, int covers, int last, SegmentHeader header, RecoveredLog log)
    {
        if (covers >= last) return "it covers segments that are not there";
        var expected = new SnapshotHeader(header.StoreId, header.Node, covers);
        var buffer = new byte[SnapshotBlock.HeadBytes + SnapshotBlock.MaxPayloadBytes];
        long offset = 0, keys = 0;
        try
        {
            await using var file = await directory.OpenAsync(SnapshotHeader.NameOf(covers));
            for (var number = 0L; ; number++)
            {
                var read = await file.ReadAsync(buffer, offset);
                if (!SnapshotBlock.TryOpen(buffer.AsSpan(0, read), number, out var kind, out var payload))
                    return $"block {number} is damaged or cut";
                offset += SnapshotBlock.HeadBytes + payload.Length;
                switch (kind)
                {
                    case SnapshotBlock.Header when number == 0:
                        if (expected.Refuse(payload) is { } refusal) return refusal;
                        break;
                    case SnapshotBlock.Entries when number > 0:
                        keys += SnapshotEntries.Read(new MemoryStream(buffer, SnapshotBlock.HeadBytes, payload.Length), log);
                        break;
                    case SnapshotBlock.Removals when number > 0 && payload.Length == 2 * sizeof(int):
                        var segment = BinaryPrimitives.ReadInt32LittleEndian(payload);
                        log.Usage.AddRemovals(segment, BinaryPrimitives.ReadInt32LittleEndian(payload[sizeof(int)..]));
                        break;
                    case SnapshotBlock.End when number > 0 && payload.Length == sizeof(long):
                        if (BinaryPrimitives.ReadInt64LittleEndian(payload) != keys || offset != file.Length) return "its end is damaged";
                        (log.Covers, log.SnapshotBytes) = (covers, offset);
                        return null;
                    default:
                        return $"block {number} is damaged";
                }
            }
        }
        catch (Exception exception) when (exception is IOException or FormatException)
        {
            return $"it cannot be read: {exception.Message}";
        }
    }
}

/// <summary>
/// The frame of a block of an index snapshot: its kind and the length of its payload (4 bytes each), the CRC32C of the block's number in the file (8 bytes), kind, length
/// and payload (4 bytes), the payload. The first block is the header; the last one is the number of keys (8 bytes), without which a snapshot is none.
/// </summary>
internal static class SnapshotBlock
{
    internal const int HeadBytes = 12;
    internal const int MaxPayloadBytes = 256 * 1024;
    internal const int Header = 1;
    internal const int Entries = 2;
    internal const int End = 3;
    internal const int Removals = 4;

    /// <summary>Writes the head before a payload that is in its place already, and returns the block's length.</summary>
    internal static int Frame(Span<byte> block, long number, int kind, int payload)
    {
        BinaryPrimitives.WriteInt32LittleEndian(block, kind);
        BinaryPrimitives.WriteInt32LittleEndian(block[4..], payload);
        BinaryPrimitives.WriteUInt32LittleEndian(block[8..], Checksum(block[..(HeadBytes + payload)], number));
        return HeadBytes + payload;
    }

    /// <summary>Reads the block that bytes begin with; false when it is not whole, or not the one of that number.</summary>
    internal static bool TryOpen(ReadOnlySpan<byte> bytes, long number, out int kind, out ReadOnlySpan<byte> payload)
    {
        kind = 0;
        payload = default;
        if (bytes.Length < HeadBytes) return false;
        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]);
        if (length < 0 || length > bytes.Length - HeadBytes) return false;
        kind = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        payload = bytes.Slice(HeadBytes, length);
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) == Checksum(bytes[..(HeadBytes + length)], number);
    }

    private static uint Checksum(ReadOnlySpan<byte> block, long number) =>
        ~Crc32C.Append(Crc32C.Append(BitOperations.Crc32C(uint.MaxValue, (ulong)number), block[..8]), block[HeadBytes..]);
}

/// <summary>
/// What stands at the beginning of an index snapshot, which says all that the segments up to the covered one say of keys. Epoch, mark, known damage and
/// removed segments are not in it: every later segment begins with them. Every format version has its number in the same place.
/// </summary>
internal sealed record SnapshotHeader(ulong StoreId, string Node, int Covers, uint Version = SnapshotHeader.CurrentVersion)
{
    /// <summary>Since 3 a snapshot counts the removals of each segment, and does not list their keys.</summary>
    internal const uint CurrentVersion = 3;

    /// <summary>Since 2 a digest says whether its set may end.</summary>
    internal const uint OldestVersion = 2;
    private const string Prefix = "index-";
    private const string Suffix = ".snapshot";
    private const int FixedBytes = 24;

    internal static string NameOf(int segment) => Prefix + segment.ToString("D10", CultureInfo.InvariantCulture) + Suffix;

    internal static int? NumberOf(string name) => Segment.NumberOf(name, Prefix, Suffix);

    internal byte[] Encode()
    {
        var bytes = new byte[FixedBytes + Encoding.UTF8.GetByteCount(Node)];
        "OKVSSNAP"u8.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Version);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), Covers);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), StoreId);
        Encoding.UTF8.GetBytes(Node, bytes.AsSpan(FixedBytes));
        return bytes;
    }

    /// <summary>Why a snapshot that begins with other bytes cannot be used; null for those of this header.</summary>
    internal string? Refuse(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < FixedBytes || !bytes.StartsWith("OKVSSNAP"u8)) return "its header is damaged";
        var version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version is < OldestVersion or > CurrentVersion)
            return $"it has format version {version}, and this program reads versions {OldestVersion} to {CurrentVersion}";
        return bytes.SequenceEqual((this with { Version = version }).Encode()) ? null : "it is of another store";
    }
}

/// <summary>
/// Keys and their places in blocks of an index snapshot. A block is its key range and an unused number, then keys:
/// <code>
/// 0 for the bucket of the key before, or 1 + the length of the bucket's name and the name; length of the key, the key
/// segment, offset, length (0 if known to be damaged), digest of the version set (4 bytes)
/// </code>
/// Numbers without a length are varints, as .NET's <see cref="BinaryReader"/> has them, too.
/// </summary>
internal static class SnapshotEntries
{
    /// <summary>More than a key takes: its bucket and itself are part of a record.</summary>
    private const int MaxEntryBytes = RecordFormat.MaxKeyBytes + 64;

    /// <summary>Writes keys from a position in the list on, as many as fit, and says where the next block goes on. Returns the payload's length.</summary>
    internal static int Write(int range, (KeyText Key, RecordPlace Place)[] keys, ref int next, Span<byte> block)
    {
        var at = Varint.Write((ulong)range, block);
        at += Varint.Write(0, block[at..]);
        string? bucket = null;
        while (next < keys.Length && at <= SnapshotBlock.MaxPayloadBytes - MaxEntryBytes)
        {
            var (key, place) = keys[next++];
            at += key.Bucket == bucket ? Varint.Write(0, block[at..]) : Varint.WriteText(bucket = key.Bucket, block[at..], added: 1);
            at += Varint.WriteText(key.Key.Span, block[at..]);
            at += Varint.Write((ulong)place.Segment, block[at..]);
            at += Varint.Write((ulong)place.Offset, block[at..]);
            at += Varint.Write((ulong)place.Length, block[at..]);
            BinaryPrimitives.WriteUInt32LittleEndian(block[at..], place.Digest);
            at += sizeof(uint);
        }

        return at;
    }

    /// <summary>Enters the keys of a whole block into the index, and returns their number.</summary>
    /// <exception cref="IOException">It says something else than keys.</exception>
    internal static int Read(Stream block, RecoveredLog log)
    {
        using var reader = new BinaryReader(block);
        var index = log.IndexOf(reader.Read7BitEncodedInt());
        _ = reader.Read7BitEncodedInt();
        var (bucket, keys) = ("", 0);
        for (; block.Position < block.Length; keys++)
        {
            if (reader.Read7BitEncodedInt() is > 0 and var length) bucket = Encoding.UTF8.GetString(reader.ReadBytes(length - 1));
            var key = new ObjectKey(bucket, reader.ReadString());
            index.Apply(key, new RecordPlace(reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt(), reader.ReadUInt32()), null);
        }

        return keys;
    }
}

// The append-only log of a node's store. GroupCommit forms the batches, LogNodeStore makes them visible in the index, LogRecovery reads the
// log at a start, and Compaction removes segments.
//
// Invariants:
// 1. One batch is written at a time, at the end of the newest segment. The order of the log is the order of the writes, so a key's last
//    record is its current one. No record is ever changed.
// 2. A batch becomes visible to reads, and is acknowledged, only when it is as durable as the fsync policy says.
// 3. A new epoch and a new high-water mark of the dot counters precede the first write that uses them. Each segment begins with the epoch,
//    the mark, the known damage and the list of removed segments, so no older segment is needed for those.
// 4. A segment gets its final name only when its header and all of the previous segment are durable. The header records where the previous
//    segment ends. So only the last segment can have a torn write.
// 5. A record has the flag AllBeforeIsDurable only if everything before it has been synced. Recovery tells corruption from a torn write by
//    that.
// 6. A write that meets a full disk is refused, and seals the segment so that nothing follows its remains. Any other failed write, and any
//    failed sync, ends the store. A second sync would prove nothing, because the kernel may have dropped the pages that it could not write.

using System.Collections.Concurrent;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>The segments of a store: batches are appended to the newest one, records are read from all.</summary>
internal sealed class SegmentLog(
    IStoreDirectory directory, string node, ulong storeId, LogStoreOptions options, DotEpochs epochs, TimeProvider time, ILogger logger)
    : IAsyncDisposable
{
    private const int FirstSegmentBytes = 1024 * 1024;

    /// <summary>A longer read takes time for its size, and says little about the disk's latency.</summary>
    private const int LongestTimedRead = 256 * 1024;

    private readonly ConcurrentDictionary<int, Segment> _segments = new();
    private volatile Segment? _newest;
    private SegmentPreparation? _preparation;
    private volatile bool _hasUnsynced;
    private long _lastSync = time.GetTimestamp();
    private long _writtenBytes;
    private uint _probes;

    public ulong StoreId { get; } = storeId;

    internal DiskReserve Disk { get; } = new(directory, options.DiskReserveBytes, logger);

    internal DiskMeter Meter => field ??= new(node, time, ProbeReadAsync);

    /// <inheritdoc cref="SegmentHeader.LastCopied"/>
    internal int LastCopied { get; private set; }

    /// <summary>The format version of new segments. It never falls.</summary>
    internal uint Version { get; set; } = SegmentHeader.OldestVersion;

    /// <summary>Finds out whether the newest segment is the file that the store made. Called once, before the first write.</summary>
    internal async ValueTask DetectCopyAsync()
    {
        if (_newest is not { } last) return;
        var stamp = await directory.GetStampAsync(last.Name);
        LastCopied = last.Header is { } header && header.Stamp == stamp ? header.LastCopied : last.Number;
    }

    /// <summary>Adds an existing segment, which is sealed. Segments must be added in ascending order.</summary>
    internal void Add(Segment segment)
    {
        segment.IsSealed = true;
        _segments[segment.Number] = segment;
        (_newest, Version) = (segment, Math.Max(Version, segment.Header?.Version ?? 0));
    }

    /// <summary>Reads from the page cache without blocking. False if some bytes are not cached, or the segment is gone.</summary>
    internal bool TryRead(int number, int offset, Memory<byte> buffer)
    {
        if (!_segments.TryGetValue(number, out var segment)) return false;
        try
        {
            return segment.File.TryRead(buffer, offset);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Reads bytes of a segment; none when it is gone, which happens only after its records have moved.</summary>
    internal async ValueTask<int> ReadAsync(int number, int offset, Memory<byte> buffer)
    {
        if (!_segments.TryGetValue(number, out var segment)) return 0;
        long? began = buffer.Length <= LongestTimedRead ? Meter.Reads.Begin() : null;
        try
        {
            return await segment.File.ReadAsync(buffer, offset);
        }
        catch (ObjectDisposedException) when (!_segments.ContainsKey(number))
        {
            return 0;
        }
        finally
        {
            if (began is { } at) Meter.Reads.End(at, buffer.Length);
            else Meter.Reads.AddBytes(buffer.Length);
        }
    }

    /// <summary>Reads at another place each time, spread by the golden ratio. So it is as likely to be cached as a client's read.</summary>
    private async Task ProbeReadAsync()
    {
        var (segments, spread) = (_segments.Values.OrderBy(static segment => segment.Number).ToList(), ++_probes * 2_654_435_769);
        if (segments.Count == 0) return;
        var segment = segments[(int)(_probes % segments.Count)];
        await ReadAsync(segment.Number, (int)(spread % segment.End), new byte[1]);
    }

    /// <summary>The segments to which nothing is appended any more, in ascending order.</summary>
    internal List<Segment> Sealed()
    {
        var newest = _newest?.Number ?? 0;
        return [.. _segments.Values.Where(segment => segment.Number < newest).OrderBy(static segment => segment.Number)];
    }

    internal int Count => _segments.Count;

    internal Segment? Newest => _newest;

    internal long DataBytes => _segments.Values.Sum(static segment => (long)segment.DataBytes);

    /// <summary>Bytes of records that were written since the store was opened.</summary>
    internal long WrittenBytes => Volatile.Read(ref _writtenBytes);

    /// <summary>True when something was acknowledged that waits for a sync.</summary>
    internal bool HasUnsynced => _hasUnsynced;

    /// <summary>
    /// True while the log ends with <see cref="Segment.Unsure"/> records. The first batch always begins a segment,
    /// and makes them durable before that.
    /// </summary>
    internal bool HasUnsure => _newest is { Unsure.Count: > 0 };

    /// <summary>Where a segment's data ends; 0 when there is no such segment.</summary>
    internal int EndOf(int number) => _segments.TryGetValue(number, out var segment) ? segment.End : 0;

    /// <summary>Closes a segment that has no live record.</summary>
    internal ValueTask RemoveAsync(Segment segment) => _segments.TryRemove(segment.Number, out _) ? segment.File.DisposeAsync() : default;

    /// <summary>Appends the pending control records and then a batch, and syncs as the policy says. One caller at a time.</summary>
    /// <exception cref="StoreFullException">No space is left; the batch is not in the log and never will be.</exception>
    /// <exception cref="IOException">It is not known what is in the log.</exception>
    internal async ValueTask WriteAsync(IReadOnlyList<PendingRecord> batch)
    {
        var length = LengthOf(batch);
        var seals = batch.Any(static append => append.SealsSegment);
        var pending = epochs.TakePending();
        if (length == 0 && pending is null && !seals)
        {
            if (_hasUnsynced && batch.Any(static append => append.MustSync)) await SyncAsync(_newest!);
            return;
        }

        var records = pending is null ? batch : [.. pending.Encode(), .. batch];
        if (seals || _newest is null || _newest.IsSealed || LengthOf(records) > _newest.Capacity - _newest.End)
        {
            // A new segment repeats all control records, so that older segments can be removed.
            pending = epochs.TakePending(all: true)!;
            await RotateAsync(pending.Encode(), length);
            records = batch;
        }

        var (segment, bytes) = (_newest!, LengthOf(records));
        if (bytes > 0)
        {
            Invariants.Assert(!segment.IsSealed && bytes <= segment.Capacity - segment.End, "A batch goes into an open segment with room.");
            var buffers = Place(records, segment.Number, segment.End, allBeforeIsDurable: !_hasUnsynced);
            try
            {
                if (_preparation is not null) await _preparation.ClearAsync(segment.End + bytes);
                await segment.File.WriteAsync(buffers, segment.End);
            }
            catch (StoreFullException)
            {
                await SealFullAsync(segment);
                throw;
            }

            segment.End += bytes;
            _preparation?.Continue();
            _writtenBytes += bytes;
            _hasUnsynced = true;
            if (IsSyncDue(records)) await SyncAsync(segment);
        }

        if (pending is not null) epochs.Confirm(pending);
    }

    /// <summary>Gives back the space that the newest segment has not used.</summary>
    internal async ValueTask TrimAsync()
    {
        if (_preparation is not null) await _preparation.DoneAsync();
        if (_newest is { } segment) await TrimAsync(segment);
    }

    public async ValueTask DisposeAsync()
    {
        if (_preparation is not null) await _preparation.DoneAsync();
        foreach (var segment in _segments.Values) await segment.File.DisposeAsync();
    }

    private static int LengthOf(IReadOnlyList<PendingRecord> records)
    {
        var length = 0;
        for (var i = 0; i < records.Count; i++) length = checked(length + records[i].Length);
        return length;
    }

    /// <summary>
    /// Puts compaction's copies first in their batch, and drops those whose keys an earlier batch has rewritten. So no copy follows a newer
    /// record of its key.
    /// </summary>
    internal static IReadOnlyList<PendingRecord> CopiesFirst(IReadOnlyList<PendingRecord> records) =>
        records.Any(static record => record.IsCopy)
            ? [.. records.Where(static record => record.IsCopy && record.IsOfNewest()), .. records.Where(static record => !record.IsCopy)]
            : records;

    /// <summary>
    /// Seals a segment after a write has met a full disk. Part of the batch may be in the file, so the next segment's header records where
    /// the data ends. Until then the file keeps its length: recovery takes a shortened last segment for lost data.
    /// </summary>
    private async ValueTask SealFullAsync(Segment segment)
    {
        segment.IsSealed = true;
        if (_preparation is not null) await _preparation.DoneAsync();
        await NotFullAsync(segment.File.ClearAsync(segment.End));
    }

    private bool IsSyncDue(IReadOnlyList<PendingRecord> records) =>
        (options.Fsync != FsyncPolicy.Never && time.GetElapsedTime(_lastSync) >= options.Fsync.LeastInterval)
        || records.Any(static record => record.MustSync);

    /// <summary>
    /// Completes the records' frames for their positions. The first record carries the flag that all before it is durable.
    /// </summary>
    private List<ReadOnlyMemory<byte>> Place(IReadOnlyList<PendingRecord> records, int segment, int offset, bool allBeforeIsDurable)
    {
        var buffers = new List<ReadOnlyMemory<byte>>(records.Count);
        for (var i = 0; i < records.Count; i++)
        {
            records[i].Place(StoreId, segment, offset, allBeforeIsDurable && buffers.Count == 0, buffers);
            offset += records[i].Length;
        }

        return buffers;
    }

    private async ValueTask SyncAsync(Segment segment)
    {
        try
        {
            await segment.File.SyncAsync();
        }
        catch (StoreFullException exception)
        {
            throw NotFull(exception);
        }

        _hasUnsynced = false;
        _lastSync = time.GetTimestamp();
    }

    /// <summary>Creates the next segment. It gets its final name once its header and control records are durable.</summary>
    private async ValueTask RotateAsync(List<PendingRecord> controls, int length)
    {
        var previous = _newest;
        // The new header says that all of the previous segment is durable. After a start on a full disk, its end may not be yet.
        if (previous is { Unsure.Count: > 0 }) await previous.MakeDurableAsync(directory);
        if (previous is not null && _hasUnsynced) await SyncAsync(previous);
        if (_preparation is not null) await _preparation.DoneAsync();
        var number = (previous?.Number ?? 0) + 1;
        var name = Segment.NameOf(number);
        var unfinished = name + Segment.UnfinishedSuffix;
        var least = checked(SegmentHeader.Bytes + LengthOf(controls) + length);
        // Segments grow with the log, so that a small store stays small on disk.
        var wanted = Math.Min(options.SegmentBytes, FirstSegmentBytes + (4 * (DataBytes + length)));
        await Disk.CheckAsync();
        var capacity = Math.Max((int)Math.Min(wanted, Disk.StepBytes), least);
        IStoreFile file;
        try
        {
            file = await directory.CreateAsync(unfinished, capacity);
        }
        catch (StoreFullException) when (length == 0 && least < capacity)
        {
            // The control records may log a removal of segments, which frees space. Leave room to log the removal of the previous segment
            // too. Otherwise each removal would leave another dead segment.
            file = await directory.CreateAsync(unfinished, capacity = least + (2 * LengthOf(controls)));
        }

        var header = new SegmentHeader(StoreId, node, epochs.Actor.Epoch, number, previous?.End ?? 0, capacity, options.Fsync.IsRelaxed)
        {
            Stamp = await directory.GetStampAsync(unfinished),
            LastCopied = LastCopied,
            Version = Version,
        };
        var buffers = Place(controls, number, SegmentHeader.Bytes, allBeforeIsDurable: true);
        buffers.Insert(0, header.Encode());
        try
        {
            await file.WriteAsync(buffers, 0);
        }
        catch (StoreFullException)
        {
            await file.DisposeAsync();
            await directory.DeleteAsync(unfinished);
            throw;
        }

        _newest = new Segment(number, file, header) { End = SegmentHeader.Bytes + LengthOf(controls) };
        _segments[number] = _newest;
        _preparation = options.Fsync.LeastInterval == TimeSpan.Zero ? new SegmentPreparation(_newest, logger) : null;
        await NotFullAsync(file.SyncAsync());
        Invariants.Assert(!_hasUnsynced, "A segment gets its final name only when all of the previous one is durable.");
        await NotFullAsync(directory.RenameAsync(unfinished, name));
        await NotFullAsync(directory.SyncAsync());
        if (previous is not null) await TrimAsync(previous);
    }

    private async ValueTask TrimAsync(Segment segment)
    {
        try
        {
            if (segment.File.Length > segment.End) await segment.File.TruncateAsync(segment.End);
        }
        catch (IOException exception)
        {
            // Only space is lost.
            logger.SegmentNotTrimmed(segment.Name, exception);
        }
    }

    /// <summary>Only a write can be refused cleanly for lack of space. Anywhere else, a full disk leaves unknown what is durable.</summary>
    private static IOException NotFull(StoreFullException exception) => new(exception.Message, exception);

    private static async ValueTask NotFullAsync(ValueTask call)
    {
        try
        {
            await call;
        }
        catch (StoreFullException exception)
        {
            throw NotFull(exception);
        }
    }
}

// Compaction frees the space of dead records, like the cleaner of a log-structured file system (Rosenblum and Ousterhout, section 3.2). It
// copies the live records of the emptiest segments to the end of the log, and then removes those segments.
//
// Invariants:
// 1. A copy never follows a newer record of its key. It is dropped if the key was written meanwhile, and it goes first in its batch.
// 2. A segment is removed only when it is not the newest, and the index points to no record in it.
// 3. Removal has three steps: the records that replace the segment's are synced, the removal is logged and synced, and the file is deleted.
//    A crash between any two is safe: the next start either reads the segment or leaves its file to be deleted.
// 4. The index is flushed past a segment before that is removed, because a start could not replay it any more. If a full disk prevents the
//    flush, the segment is still removed, and a start before the next flush rebuilds the index.
// 5. The record of a key's removal is dropped only with the oldest segment. Until then an older segment may hold the key, and a rebuild of
//    the index would bring it back.
// 6. A corrupt record is never copied. Unless the cache can restore it, its segment stays until the key is rewritten. Without the segment,
//    the key would read as missing, or as an older value.

using System.Buffers;
using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Log;

/// <summary>Copies live records out of sealed segments, and removes dead segments.</summary>
internal sealed class Compaction(
    IStoreDirectory directory,
    SegmentLog log,
    GroupCommit<PendingRecord> commits,
    Func<int, LogRangeStore> rangeOf,
    IndexUpkeep upkeep,
    DotEpochs epochs,
    RecoveredLog state,
    LogStoreOptions options,
    BandwidthLimit pace,
    ILogger logger)
{
    /// <summary>The most bytes of copies in one batch, which bounds the delay for writers.</summary>
    private const int CopyBytes = 256 * 1024;

    /// <summary>A gap of up to this size between two live records is cheaper to read than to skip.</summary>
    private const int GapBytes = 16 * 1024;

    /// <summary>The most live bytes that are copied before their segments are removed, unless one segment has more.</summary>
    private const long BytesAtOnce = 16 * 1024 * 1024;

    /// <summary>A scan passes about so many keys in the time of one lookup.</summary>
    private const int KeysPerLookup = 8;

    private const int KeysAtOnce = 8_192;

    private const int LeastShrunk = 4 * 1024 * 1024;

    private readonly List<PendingRecord> _copies = [];

    /// <summary>Segments with a removal that cannot be read, and so not be copied. Each stays until its removals are not needed.</summary>
    private ImmutableHashSet<int> _unreadable = [];

    /// <summary>Segments in which a scrub has met damage.</summary>
    private ImmutableHashSet<int> _damaged = [];
    private int _waitingBytes;
    private long _copiedBytes;

    /// <summary>Bytes that were copied since the store was opened.</summary>
    internal long CopiedBytes => Volatile.Read(ref _copiedBytes);

    /// <summary>Whether a damaged segment is still there although no key needs it.</summary>
    internal bool IsRewriting => Uses().Exists(IsToRewrite);

    /// <summary>Marks a sealed segment for compaction whatever its live share, once no key in it is marked as damaged.</summary>
    internal void Rewrite(int segment) => ImmutableInterlocked.Update(ref _damaged, damaged => damaged.Add(segment));

    /// <summary>Removes what is dead, and compacts until enough of the rest is live.</summary>
    /// <exception cref="IOException">The store takes no writes. If that passes, a later call continues.</exception>
    /// <exception cref="OperationCanceledException">It was told to stop.</exception>
    internal async ValueTask RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            // With the oldest segment gone, the removals of the next one may be dead.
            while (Uses().FindAll(static use => use.IsDead) is { Count: > 0 } dead)
            {
                cancellationToken.ThrowIfCancellationRequested();
                await RemoveAsync(dead.ConvertAll(static use => use.Segment));
            }

            if (upkeep.IsFlushDue) await upkeep.FlushAsync();
            await log.Disk.CheckAsync();
            var chosen = Choose();
            if (chosen.Count == 0) return;
            await CopyAsync(chosen, cancellationToken);
            // What turned out to be damaged stays until its keys are written again.
            if (!Uses().Exists(use => chosen.Contains(use.Segment) && (use.IsDead || use.MustStay))) return;
        }
    }

    /// <summary>Whether the newest segment is far larger than all that is live. It would stay until it is full.</summary>
    internal bool IsNewestOversized() => log.Newest?.Capacity >= LeastShrunk + (4 * state.Usage.LiveBytes);

    /// <summary>
    /// Chooses the segments with the lowest live share, until the rest reaches the target or the limit for one round is reached. It skips
    /// segments with damaged keys.
    /// </summary>
    private List<Segment> Choose()
    {
        var uses = Uses();
        var candidates = uses.FindAll(static use => !use.MustStay);
        var live = candidates.Sum(static candidate => candidate.KeptBytes);
        var data = candidates.Sum(static candidate => (long)candidate.Segment.DataBytes);
        var chosen = new List<Segment>();
        var copied = 0L;
        foreach (var (segment, kept, _) in candidates.OrderBy(static use => (double)use.KeptBytes / Math.Max(1, use.Segment.DataBytes)))
        {
            copied += kept;
            var isWanted = live < options.CompactionLiveShare * data
                || (options.CompactionLiveShare > 0 && log.Disk.WantsCompacted(kept, segment.DataBytes));
            if (!isWanted) continue;
            if (chosen.Count > 0 && copied > Math.Min(BytesAtOnce, log.Disk.StepBytes)) break;
            chosen.Add(segment);
            data -= segment.DataBytes - kept;
        }

        // Removals are dropped only with the oldest segment. Oldest first, all of them get there.
        if (chosen.Count == 0 && uses is [{ MustStay: false } oldest, ..] && state.HasManyRemovals(log.Sealed()))
            chosen.Add(oldest.Segment);
        if (chosen.Count == 0) chosen.AddRange(uses.Where(IsToRewrite).Take(1).Select(static use => use.Segment));
        return chosen;
    }

    private bool IsToRewrite(SegmentUse use) =>
        !use.MustStay && _damaged.Contains(use.Segment.Number) && log.Disk.Level == DiskLevel.Normal;

    /// <summary>The full segments, oldest first.</summary>
    private List<SegmentUse> Uses() => [.. log.Sealed().Select((segment, older) =>
    {
        var use = state.Usage.Of(segment.Number);
        // A damaged index has missed records, so their segment may look dead.
        state.Index.ThrowIfDamaged();
        var removals = NeedsRemovals(segment, isOldest: older == 0) ? use.RemovalBytes : 0;
        var mustStay = use.DamagedKeys > 0 || (removals > 0 && _unreadable.Contains(segment.Number));
        return new SegmentUse(segment, use.LiveBytes + removals, mustStay);
    })];

    /// <summary>Without its removals, a rebuild of the index would find their keys in an older segment.</summary>
    private bool NeedsRemovals(Segment segment, bool isOldest) => !isOldest && !state.Removed.Contains(segment.Number);

    /// <summary>
    /// Copies what is live. A small index is scanned for it, so that dead records are not read. With a large one, the segments' records
    /// are looked up, and a scan is needed only for those that damage hides.
    /// </summary>
    private async ValueTask CopyAsync(List<Segment> segments, CancellationToken cancellationToken)
    {
        var (before, oldest) = (_copiedBytes, log.Sealed()[0]);
        var (allKeys, allBytes) = (state.Index.Ranges.Sum(static range => range.Count), Math.Max(1, state.Usage.LiveBytes));
        var liveKeys = (double)allKeys * segments.Sum(segment => state.Usage.Of(segment.Number).LiveBytes) / allBytes;
        var isLarge = liveKeys > KeysAtOnce || allBytes > KeysPerLookup * segments.Sum(static segment => (long)segment.DataBytes);
        foreach (var segment in segments)
            await CopyScannedAsync(segment, withValues: isLarge, NeedsRemovals(segment, segment == oldest), cancellationToken);
        var left = segments.Select(static segment => segment.Number).Where(number => state.Usage.Of(number).LiveBytes > 0).ToHashSet();
        List<Candidate> found = [];
        foreach (var keys in left.Count > 0 ? state.Index.Ranges : [])
        {
            await foreach (var page in keys.PagePlacesAsync(place => left.Contains(place.Segment) && !place.IsDamaged))
            {
                found.AddRange(page.Select(key => new Candidate(rangeOf(keys.Range), key.State.Key, key.Place)));
                if (found.Count >= KeysAtOnce) await CopyLiveAsync(found, cancellationToken);
            }
        }

        await CopyLiveAsync(found, cancellationToken);
        logger.SegmentsCompacted(directory.Name, segments.Count, _copiedBytes - before);
    }

    /// <summary>Removed keys are not in the index, so only a scan of the segment finds their records.</summary>
    private async ValueTask CopyScannedAsync(Segment segment, bool withValues, bool withRemovals, CancellationToken cancellationToken)
    {
        var (expected, removals, paid) = (withRemovals ? state.Usage.Of(segment.Number).RemovalBytes : 0, 0L, 0);
        if (expected == 0 && !withValues) return;
        var scanner = new SegmentScanner(segment.File, segment.Number, log.StoreId, segment.End) { Load = log.Meter.Reads };
        List<Candidate> found = [];
        while (await scanner.MoveNextAsync())
        {
            if (scanner.Offset - paid >= CopyBytes)
            {
                await state.Index.PrefetchAsync(found.Select(static each => (each.Range.Range, each.Key)));
                await CopyLiveAsync(found, cancellationToken);
                await pace.SpendAsync(scanner.Offset - paid, cancellationToken);
                paid = scanner.Offset;
            }

            if (scanner is not { Kind: StretchKind.Record, Head.Kind: RecordKind.Set, Place: var place }
                || !RecordCodec.TryReadKey(scanner.Key, out var range, out var key))
                continue;
            var isRemoval = Removal.Is(key, place);
            if (isRemoval) removals += place.Length;
            if (isRemoval ? expected > 0 : withValues) found.Add(new Candidate(rangeOf(range), key, place, scanner.Record.ToArray()));
        }

        await CopyLiveAsync(found, cancellationToken);
        if (removals >= expected) state.Usage.AddRemovals(segment.Number, -expected);
        else if (ImmutableInterlocked.Update(ref _unreadable, unreadable => unreadable.Add(segment.Number)))
            logger.SegmentDamaged(segment.Name, extents: 1, expected - removals);
    }

    /// <summary>Copies those candidates that are still live, in the order of the log, and empties the list.</summary>
    private async ValueTask CopyLiveAsync(List<Candidate> candidates, CancellationToken cancellationToken)
    {
        if (candidates.Count == 0) return;
        if (upkeep.IsReplaySlow) await upkeep.FlushAsync();
        var live = await state.Index.RunAsync(() => candidates
            .Where(static each => each.Range.IsAt(each.Key, each.Place)).OrderBy(static each => each.Place.Position).ToList());
        candidates.Clear();
        for (var first = 0; first < live.Count;)
        {
            var (range, key, place, record) = live[first];
            var behind = record is null ? RecordPlace.EndOfRun(live, static each => each.Place, first, GapBytes, CopyBytes) : first + 1;
            if (record is null) await ReadAndCopyAsync(live.GetRange(first, behind - first), cancellationToken);
            else await AddAsync(new PendingRecord(range, key, place, record), cancellationToken);
            first = behind;
        }

        await FlushAsync(cancellationToken);
    }

    private async ValueTask ReadAndCopyAsync(List<Candidate> run, CancellationToken cancellationToken)
    {
        var (start, last) = (run[0].Place, run[^1].Place);
        var length = last.Offset + last.Length - start.Offset;
        await pace.SpendAsync(length, cancellationToken);
        var buffer = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            await log.ReadAsync(start.Segment, start.Offset, buffer.AsMemory(0, length));
        }
        catch (IOException)
        {
            // Each record is then read alone, which reports those that cannot be read.
        }

        foreach (var (range, key, place, _) in run)
        {
            var record = buffer.AsMemory(place.Offset - start.Offset, place.Length);
            // An invalid record is read once more alone, and marked as damaged if it is still invalid.
            if (!range.IsWhole(record.Span, key, place) && !await range.TryReadAsync(key, place, record)) continue;
            await AddAsync(new PendingRecord(range, key, place, record.Span), cancellationToken);
        }

        ArrayPool<byte>.Shared.Return(buffer);
    }

    private async ValueTask AddAsync(PendingRecord copy, CancellationToken cancellationToken)
    {
        if (_waitingBytes + copy.Length > Math.Min(CopyBytes, options.MaxQueuedBytes)) await FlushAsync(cancellationToken);
        _copies.Add(copy);
        _waitingBytes += copy.Length;
    }

    private async ValueTask FlushAsync(CancellationToken cancellationToken)
    {
        var copies = _copies.ToArray();
        _copies.Clear();
        _waitingBytes = 0;
        // AsTask would complete its tasks on the thread pool, which the simulator does not steer. An await stays on this scheduler.
        await Task.WhenAll(copies.Select(async copy => await commits.AppendAsync(copy)));
        var bytes = copies.Sum(static copy => copy.WrittenBytes);
        _copiedBytes += bytes;
        await pace.SpendAsync(bytes, cancellationToken);
    }

    /// <summary>Removes segments in which nothing is live.</summary>
    private async ValueTask RemoveAsync(List<Segment> dead)
    {
        // First delete the segments whose removal an earlier process has logged. On a full disk, logging the others may need that space.
        await DeleteAsync(dead.FindAll(segment => state.Removed.Contains(segment.Number)));
        dead.RemoveAll(segment => state.Removed.Contains(segment.Number));
        if (dead.Count == 0) return;
        // Their records are dead because of later ones, which a relaxed policy may not have made durable yet.
        if (options.Fsync.IsRelaxed) await commits.AppendAsync(PendingRecord.ForSync());
        // A start cannot replay a segment that is gone, and would rebuild the whole index.
        if (dead[^1].Number >= state.Flushed.Segment) await upkeep.FlushAsync();
        foreach (var segment in dead) epochs.Remove(segment.Number, log.EndOf(segment.Number - 1));
        await commits.AppendAsync(PendingRecord.ForSync());
        await DeleteAsync(dead);
    }

    private async ValueTask DeleteAsync(List<Segment> removed)
    {
        if (removed.Count == 0) return;
        foreach (var segment in removed)
        {
            epochs.Forget(segment.Number);
            state.Usage.ForgetRemovals(segment.Number);
            _unreadable = _unreadable.Remove(segment.Number);
            ImmutableInterlocked.Update(ref _damaged, damaged => damaged.Remove(segment.Number));
            await log.RemoveAsync(segment);
            try
            {
                await directory.DeleteAsync(segment.Name);
            }
            catch (IOException exception)
            {
                logger.SegmentNotDeleted(segment.Name, exception);
            }
        }

        logger.SegmentsRemoved(directory.Name, removed.Count, removed.Sum(static segment => (long)segment.DataBytes));
    }

    /// <summary>A record that may be live, with its bytes if they have been read.</summary>
    private readonly record struct Candidate(LogRangeStore Range, ObjectKey Key, RecordPlace Place, byte[]? Record = null);

    /// <summary>A full segment, the bytes that must be copied before it goes, and whether damage keeps it.</summary>
    private readonly record struct SegmentUse(Segment Segment, long KeptBytes, bool MustStay)
    {
        public bool IsDead => KeptBytes == 0 && !MustStay;
    }
}

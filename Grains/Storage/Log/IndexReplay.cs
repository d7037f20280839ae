using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>The index's side of recovery: decides whether it belongs to this log, and enters the records that it lacks.</summary>
internal sealed class IndexReplay(RecoveredLog log, ILogger logger)
{
    private const int RecordsAtOnce = 1_024, BytesAtOnce = 4 << 20;

    /// <summary>Progress is logged every few seconds' worth of records or bytes.</summary>
    private const long RecordsPerReport = 500_000, BytesPerReport = 2L << 30;

    private readonly List<(int Range, PlacedKey Record)> _waiting = [];
    private long _waitingBytes, _records, _bytes, _allBytes, _reports;
    private bool _isDiskFull;

    public bool IsBatchFull => _waiting.Count >= RecordsAtOnce || _waitingBytes >= BytesAtOnce;

    /// <summary>Loads the index, and empties it unless the log continues it.</summary>
    /// <param name="segments">The segments that are not removed.</param>
    /// <param name="endOf">Where the segment at a place in that list ends at the latest.</param>
    public async ValueTask BeginAsync(List<Segment> segments, Func<int, int> endOf)
    {
        var isLoaded = await log.Index.RunAsync(log.Index.Load);
        if (isLoaded && await RefuseAsync(log.Index.Position, segments, endOf) is { } reason)
        {
            logger.IndexRefused(reason);
            log.Index = await log.Index.RestartAsync();
        }

        (log.Flushed, log.Index.MissingSegments) = (log.Index.Position, CountMissing(segments));
        _allBytes = segments.Where(segment => segment.Number >= log.Flushed.Segment).Sum(static segment => (long)segment.Length);
        if (log.Flushed == default && segments.Count > 0) logger.IndexProgress(0, _allBytes >> 20, 0);
    }

    public void Add(int range, ObjectKey key, RecordPlace place, ReadOnlySpan<byte> body)
    {
        log.End = log.End.After(key, place);
        // A record that once could not be read may be whole again.
        if (log.Flushed.Covers(place) && (log.Usage.Of(place.Segment).DamagedKeys == 0 || Removal.Is(key, place))) return;
        // A register's set has its ballot and its intent. Most other records have one sibling.
        var needsSet = IndexedKey.NeedsSet(key, place.Digest) || VersionSetCodec.CountSiblings(body) == RegisterRecords.Siblings;
        var set = needsSet && VersionSetCodec.TryRead(body, out var read) ? read : null;
        _waiting.Add((range, new(IndexedKey.Of(key, place.Digest, set), place) { Fingerprint = RecordFingerprint.Of(body, set) }));
        _waitingBytes += place.Length;
    }

    /// <summary>Enters the records that wait.</summary>
    /// <param name="hasFoundDamage">The index then has no position until the log has noted the damage: a start must not skip it.</param>
    public async ValueTask ApplyAsync(bool hasFoundDamage)
    {
        if (_waiting.Count == 0) return;
        await log.Index.PrefetchAsync(_waiting.Select(static each => (each.Range, each.Record.State.Key)));
        await ChangeAsync(() =>
        {
            foreach (var (range, record) in _waiting)
            {
                var (key, place) = (record.State.Key, record.Place);
                if (!log.Flushed.Covers(place)) log.Enter(range, record, isWrite: false);
                else if (log.Index[range].Find(key)?.Place is { IsDamaged: true } marked && marked.Position == place.Position)
                    log.Index[range].Set(key, record);
            }

            if (!log.Flushed.Covers(_waiting[^1].Record.Place)) log.Index.Position = hasFoundDamage ? default : log.End;
        });
        (_records, _bytes, _waitingBytes) = (_records + _waiting.Count, _bytes + _waitingBytes, 0);
        _waiting.Clear();
        var reports = Math.Max(_records / RecordsPerReport, _bytes / BytesPerReport);
        if (reports > _reports) logger.IndexProgress(100 * _bytes / _allBytes, _allBytes >> 20, _records);
        _reports = reports;
    }

    /// <summary>Marks a key as damaged, unless it has a later record.</summary>
    public ValueTask MarkAsync(int range, ObjectKey key, RecordPlace place) => ChangeAsync(() =>
    {
        if (log.Index[range].Find(key)?.Place.Position > place.Position) return;
        log.Index[range].Set(key, new PlacedKey(IndexedKey.Of(key, 0, null), place));
        if (!log.Flushed.Covers(place)) log.Index.Position = default;
    });

    /// <summary>
    /// Marks the keys that point into a segment that is gone, or into damage that names no key. In a removed segment nothing was live: what
    /// replaced it is damaged beyond telling its key.
    /// </summary>
    public async ValueTask MarkMissingAsync(HashSet<int> present, IEnumerable<DamagedExtent> unnamed)
    {
        var absent = log.Usage.Segments.Except(present).ToList();
        absent.ForEach(log.Usage.ForgetRemovals);
        var extents = unnamed.Where(extent => extent.Segment <= log.Flushed.Segment).ToLookup(static extent => extent.Segment);
        if (absent.Concat(extents.Select(static each => each.Key)).All(segment => log.Usage.Of(segment).LiveBytes == 0)) return;
        var marked = 0L;
        foreach (var range in log.Index.Ranges)
        {
            await foreach (var page in range.PagePlacesAsync(IsLost))
            {
                await ChangeAsync(() => page.ForEach(key => range.Set(key.State.Key, key.AsDamaged())));
                marked += page.Count;
            }
        }

        if (marked > 0) logger.IndexedRecordsMissing(marked);

        bool IsLost(RecordPlace place) => !place.IsDamaged && (!present.Contains(place.Segment)
            || extents[place.Segment].Any(extent => extent.Start < place.Offset + place.Length && place.Offset < extent.End));
    }

    private ValueTask ChangeAsync(Action change) => log.Index.RunAsync(() =>
    {
        try
        {
            if (!_isDiskFull) log.Index.MakeRoom();
        }
        catch (StoreFullException)
        {
            // The store is to be read all the same, so the rows wait in memory. Its first write reports the full disk.
            _isDiskFull = true;
        }

        log.Index.Change(change);
    });

    private int CountMissing(List<Segment> segments) => segments is [.., var last]
        ? Math.Max(0, last.Number - segments.Count - log.Removed.Intervals.Sum(static removed => removed.Last - removed.First + 1))
        : 0;

    /// <summary>Why the log does not continue an index; null if it does.</summary>
    private async ValueTask<string?> RefuseAsync(LogPosition position, List<Segment> segments, Func<int, int> endOf)
    {
        if (position == default) return "It was left unfinished.";
        // Those segments may have taken removals along, whose keys would come back.
        if (log.Removed.Intervals.Any(removed => removed.Last >= position.Segment)) return "Compaction has removed records that it lacks.";
        var at = segments.FindIndex(segment => segment.Number == position.Segment);
        if (at < 0) return "It is ahead of the log.";
        if (CountMissing(segments) < log.Index.MissingSegments) return "It lacks a segment that is back.";
        var found = LogPosition.StartOf(segments[at]);
        var scanner = new SegmentScanner(segments[at].File, position.Segment, log.StoreId!.Value, Math.Min(position.Offset, endOf(at)));
        while (await scanner.MoveNextAsync())
        {
            if (scanner is not { Kind: StretchKind.Record, Head.Kind: RecordKind.Set }) continue;
            if (RecordCodec.TryReadKey(scanner.Key, out _, out var key)) found = found.After(key, scanner.Place);
        }

        return found == position ? null : "It is ahead of the log, or of another copy of the store.";
    }
}

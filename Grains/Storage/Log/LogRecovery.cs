// Recovery reads the log from the index's position on, in order, and replays the records into the index. It tells a torn write, which a
// crash cut off before it was acknowledged, from corruption.
//
// Invariants:
// 1. Only a record with valid checksums is replayed. They cover its position and the store's id, so neither a value nor a block from
//    elsewhere can pass for a record.
// 2. An invalid stretch is corruption if a later record or segment proves that it was durable, or if its bytes show that it was written in
//    full. Only the others, at the end of the last segment, are torn writes.
// 3. The scan continues after an invalid stretch. Stopping at the first one, as many write-ahead logs do, would turn one flipped bit into
//    the loss of all later writes.
// 4. A key whose newest record is corrupt is marked as damaged, and does not fall back to an older value. That needs the key's name, from
//    the record or from the index.
// 5. Each segment up to the last is present or listed as removed. Any other is reported as lost, and a removed one is not replayed.
// 6. A new epoch begins unless the store was closed cleanly and has no new damage. After new corruption, or a crash with relaxed syncing,
//    the store also reports that it may have lost acknowledged writes, so that the node is refilled.
// 7. The recovered tail is rewritten and synced before anything is appended or compacted, because the last process may never have synced
//    it.

using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Log;

/// <summary>Reads a store's segments in the order of the log. It takes removed segments whose files still exist out of the list.</summary>
internal sealed class LogRecovery(List<Segment> segments, RecoveredLog log, ILogger logger, CancellationToken cancellationToken = default)
{
    private readonly IndexReplay _replay = new(log, logger);
    private readonly List<Suspect> _damage = [];
    private readonly List<Suspect> _suspects = [];
    private readonly HashSet<DamagedExtent> _known = [];
    private readonly long[] _records = new long[(int)RecordKind.Removed + 1];

    /// <summary>For each key with a damaged record, the position of its last removal after that; 0 for none.</summary>
    private readonly Dictionary<(int Range, ObjectKey Key), ulong> _removedAt = [];

    /// <summary>Stretches of valid records in the last segment that no later record proves to be durable.</summary>
    private readonly List<(int Start, int End)> _unsure = [];

    /// <summary>
    /// The segment with the newest list of removed ones; 0 until it is found. Each segment begins with a list, which counts even where its
    /// batch was torn: all that replaced those segments was durable by then.
    /// </summary>
    private int _listedIn;
    private int _firstScanned;
    private long _tornBytes;
    private bool _isClosed;

    internal RecoveredLog Log => log;

    /// <summary>Recovers a store with an index, which is emptied if it turns out to be damaged.</summary>
    internal static async ValueTask<LogRecovery> RunAsync(List<Segment> segments, KeyIndex index, long verifiedBytes, ILogger logger)
    {
        var storeId = segments.Find(static segment => segment.Header is not null)?.Header!.StoreId;
        for (var isRetry = false; ; isRetry = true)
        {
            var recovery = new LogRecovery([.. segments], new RecoveredLog(storeId, index), logger);
            try
            {
                await recovery.RunAsync(verifiedBytes);
                return recovery;
            }
            catch (StoreUnavailableException) when (!isRetry && recovery.Log.Index.Damage is { } damage)
            {
                logger.IndexRefused(damage.Message);
                index = await recovery.Log.Index.RestartAsync();
            }
        }
    }

    /// <summary>Replays what the index lacks, and verifies up to this many bytes of the segments before that.</summary>
    internal async ValueTask RunAsync(long verifiedBytes = 0)
    {
        for (var i = segments.Count - 1; i >= 0 && _listedIn == 0; i--)
            await FindRemovedAsync(segments[i], segments.ElementAtOrDefault(i + 1));
        // Compaction deletes the leftover files of removed segments in its next round.
        segments.RemoveAll(segment => log.Removed.Contains(segment.Number));
        await _replay.BeginAsync(segments, i => EndOf(segments[i], segments.ElementAtOrDefault(i + 1)));
        _firstScanned = Math.Min(log.Flushed.Segment, _listedIn);
        for (var i = segments.Count - 2; i >= 0 && (verifiedBytes -= segments[i].Length) > 0; i--)
            _firstScanned = Math.Min(_firstScanned, segments[i].Number);
        for (var i = 0; i < segments.Count; i++) await ReadAsync(segments[i], segments.ElementAtOrDefault(i + 1));

        var last = segments.Count > 0 ? segments[^1] : null;
        var numbers = segments.Select(static segment => segment.Number).ToHashSet();
        for (var number = 1; number < last?.Number; number++)
        {
            if (numbers.Contains(number) || log.Removed.Contains(number)) continue;
            logger.SegmentMissing(Segment.NameOf(number));
            _damage.Add(new Suspect(new DamagedExtent(number, 0, 0, false), null, LogStoreDamageReason.MissingSegment));
        }

        var isCutShort = last is { Header: { } header } && !_isClosed && last.Length < header.Capacity;
        if (isCutShort) logger.SegmentCutShort(last!.Name);
        if (isCutShort) log.Damage.Add(new DamagedExtent(last!.Number, last.Length, last.Capacity, false));
        await ConcludeAsync(numbers, isCutShort, isRelaxed: last?.Header?.IsRelaxed == true);
    }

    /// <summary>Whole records that were read, of a kind.</summary>
    internal long Count(RecordKind kind) => _records[(int)kind];

    /// <summary>Bytes of whole records that were read.</summary>
    internal long RecordBytes { get; private set; }

    /// <summary>All damage in the log, except known torn writes.</summary>
    internal IEnumerable<LogStoreDamage> Damage => _damage.Select(damage => new LogStoreDamage(
        Segment.NameOf(damage.Extent.Segment), damage.Extent.Start, damage.Extent.End, damage.Reason, _known.Contains(damage.Extent)));

    /// <summary>
    /// Makes durable what the last process wrote and perhaps never synced, since the store is about to serve it. That includes the record
    /// that closes the log: its sync may have failed too.
    /// </summary>
    /// <exception cref="IOException">A file cannot be written or synced, or the directory cannot be synced.</exception>
    internal async ValueTask SyncAsync(IStoreDirectory directory)
    {
        if (segments.Count == 0) return;
        var last = segments[^1];
        last.Unsure = _unsure;
        try
        {
            await last.MakeDurableAsync(directory);
        }
        catch (StoreFullException)
        {
            // A copy-on-write file system needs space even to overwrite. The store must stay readable, and the log tries again before it
            // begins the next segment.
        }
    }

    private async ValueTask FindRemovedAsync(Segment segment, Segment? next)
    {
        var scanner = new SegmentScanner(segment.File, segment.Number, log.StoreId!.Value, EndOf(segment, next));
        while (await scanner.MoveNextAsync())
        {
            if (scanner is not { Kind: StretchKind.Record, Head.Kind: RecordKind.Removed }) continue;
            _listedIn = segment.Number;
            log.Removed = new RemovedSegments([.. RecordCodec.NumbersOf(scanner.Body).Skip(1).Chunk(3)
                .Select(static interval => new RemovedInterval((int)interval[0], (int)interval[1], (int)interval[2]))]);
        }
    }

    /// <summary>
    /// Reads a segment, unless the index has its records: damage in it is found by reads, compaction and checks. Only if later
    /// segments have lost the list of removed ones, it is needed all the same.
    /// </summary>
    private async ValueTask ReadAsync(Segment segment, Segment? next)
    {
        var damageBefore = _damage.Count;
        if (segment.DamagedCopies > 0) logger.HeaderDamaged(segment.Name, segment.DamagedCopies);
        if (segment.Header is { } header) log.Observe(header.Epoch, 0);
        else _damage.Add(new Suspect(new DamagedExtent(segment.Number, 0, SegmentHeader.Bytes, false), null, LogStoreDamageReason.DamagedHeader));
        var saidEnd = SaidEnd(segment, next);
        var (end, isCovered) = (EndOf(segment, next), segment.Number < _firstScanned);
        var dataEnd = isCovered ? end : await ScanAsync(segment, end, isEndKnown: saidEnd is not null, isLast: next is null);
        if (saidEnd > segment.Length)
            AddSuspect(segment.Number, Math.Max(SegmentHeader.Bytes, segment.Length), saidEnd.Value, null, LogStoreDamageReason.CutShort);
        if (next is null) DropTorn(segment, dataEnd);
        else ConfirmSuspects();
        var found = _damage.GetRange(damageBefore, _damage.Count - damageBefore);
        if (found.Count > 0) logger.SegmentDamaged(segment.Name, found.Count, found.Sum(static damage => damage.Bytes));
        segment.End = next is null ? dataEnd : isCovered ? end : saidEnd ?? end;
    }

    private int EndOf(Segment segment, Segment? next) => Math.Min(SaidEnd(segment, next) ?? segment.Length, segment.Length);

    /// <summary>Where a segment ends, by the next segment's header or, if that was removed, by the list of removed segments.</summary>
    private int? SaidEnd(Segment segment, Segment? next) =>
        next is not null && next.Number == segment.Number + 1 ? next.Header?.PreviousEnd : log.Removed.EndOf(segment.Number);

    /// <summary>Reads a segment's stretches and returns where its last whole record ends.</summary>
    private async ValueTask<int> ScanAsync(Segment segment, int end, bool isEndKnown, bool isLast)
    {
        var scanner = new SegmentScanner(segment.File, segment.Number, log.StoreId!.Value, end);
        var dataEnd = SegmentHeader.Bytes;
        log.End = LogPosition.StartOf(segment);
        while (await scanner.MoveNextAsync())
        {
            var stretchEnd = scanner.Offset + scanner.Length;
            switch (scanner.Kind)
            {
                case StretchKind.Record:
                    if (scanner.Head.AllBeforeIsDurable) ConfirmSuspects();
                    if (isLast) Follow(scanner.Head, scanner.Offset, stretchEnd);
                    Read(scanner);
                    dataEnd = stretchEnd;
                    break;
                case StretchKind.DamagedRecord:
                    if (KeyOf(scanner) is { } damaged) _removedAt.TryAdd(damaged, 0);
                    AddSuspect(segment.Number, scanner.Offset, stretchEnd, KeyOf(scanner), LogStoreDamageReason.DamagedRecord, scanner.WasWritten);
                    break;
                case StretchKind.Garbage:
                    var garbageEnd = stretchEnd < end || isEndKnown ? stretchEnd : scanner.NonZeroEnd;
                    AddSuspect(segment.Number, scanner.Offset, garbageEnd, null, LogStoreDamageReason.Unrecognizable, scanner.WasWritten);
                    break;
                case StretchKind.Unwritten when isEndKnown:
                    AddSuspect(segment.Number, scanner.Offset, stretchEnd, null, LogStoreDamageReason.Unrecognizable);
                    break;
            }

            if (scanner.WasWritten) dataEnd = _damage[^1].Extent.End;
            if (_replay.IsBatchFull) await ApplyAsync();
        }

        await ApplyAsync();
        return dataEnd;

        ValueTask ApplyAsync()
        {
            cancellationToken.ThrowIfCancellationRequested();
            return _replay.ApplyAsync(hasFoundDamage: _damage.Count + log.KeysAfterTorn.Count > 0);
        }
    }

    /// <summary>Tracks whether the last segment ends with a clean close, and which of its records may be unsynced.</summary>
    private void Follow(RecordHead head, int start, int end)
    {
        _isClosed = head.Kind == RecordKind.Closed;
        if (head.AllBeforeIsDurable) _unsure.Clear();
        if (_unsure is [.., var before] && before.End == start) _unsure[^1] = before with { End = end };
        else _unsure.Add((start, end));
    }

    private void Read(SegmentScanner scanner)
    {
        _records[(int)scanner.Head.Kind]++;
        RecordBytes += scanner.Length;
        switch (scanner.Head.Kind)
        {
            case RecordKind.Set when RecordCodec.TryReadKey(scanner.Key, out var range, out var key):
                var place = scanner.Place;
                _replay.Add(range, key, place, scanner.Body);
                if (_suspects.Count > 0) log.KeysAfterTorn.Add(key);
                if (Removal.Is(key, place) && _removedAt.ContainsKey((range, key))) _removedAt[(range, key)] = place.Position;
                break;
            case RecordKind.Epoch when RecordCodec.NumbersOf(scanner.Body) is [var epoch, var mark]:
                log.Observe(epoch, mark);
                break;
            case RecordKind.Damage when RecordCodec.NumbersOf(scanner.Body) is [var damaged, var start, var end, var isTorn]:
                _known.Add(new DamagedExtent((int)damaged, (int)start, (int)end, isTorn != 0));
                break;
        }
    }

    private static (int Range, ObjectKey Key)? KeyOf(SegmentScanner scanner) =>
        scanner.Head.Kind == RecordKind.Set && RecordCodec.TryReadKey(scanner.Key, out var range, out var key) ? (range, key) : null;

    private void AddSuspect(int segment, int start, int end, (int Range, ObjectKey Key)? key, LogStoreDamageReason reason, bool isSure = false) =>
        (isSure ? _damage : _suspects).Add(new Suspect(new DamagedExtent(segment, start, end, false), key, reason));

    private void ConfirmSuspects()
    {
        log.KeysAfterTorn.Clear();
        _damage.AddRange(_suspects);
        _suspects.Clear();
    }

    /// <summary>
    /// Drops torn writes. One at the end is cut off. One in the middle is logged as torn, since later records of its batch may be valid.
    /// </summary>
    private void DropTorn(Segment segment, int dataEnd)
    {
        foreach (var suspect in _suspects)
        {
            _tornBytes += suspect.Bytes;
            if (suspect.Extent.Start < dataEnd) log.Damage.Add(suspect.Extent with { IsTorn = true });
        }

        _suspects.Clear();
        if (_tornBytes > 0) logger.TornRecordsDropped(segment.Name, _tornBytes);
    }

    private async ValueTask ConcludeAsync(HashSet<int> numbers, bool isCutShort, bool isRelaxed)
    {
        _damage.RemoveAll(damage => _known.Contains(damage.Extent with { IsTorn = true }));
        var found = _damage.FindAll(damage => !_known.Contains(damage.Extent));
        foreach (var damage in _damage)
        {
            var place = new RecordPlace(damage.Extent.Segment, damage.Extent.Start, 0, 0);
            if (damage.Key is { } at && _removedAt[at] < place.Position) await _replay.MarkAsync(at.Range, at.Key, place);
        }

        var unnamed = _damage.Where(static damage => damage is { Key: null, Reason: not LogStoreDamageReason.DamagedHeader });
        await _replay.MarkMissingAsync(numbers, unnamed.Select(static damage => damage.Extent));
        log.Damage.AddRange(found.Select(damage => damage.Extent));
        log.Damage.AddRange(_known.Where(extent => !log.Removed.Contains(extent.Segment)));
        var isNotDurable = isRelaxed && !_isClosed;
        log.HasNewDamage = found.Count > 0 || isCutShort;
        log.Recovery = new LogStoreRecovery(
            Segments: segments.Count,
            CoveredSegments: segments.Count(segment => segment.Number < _firstScanned),
            Records: _records.Sum(),
            Keys: log.Index.Ranges.Sum(static range => range.Count),
            DamagedKeys: log.Index.Ranges.Sum(static range => range.Sum(static bucket => bucket.Damaged)),
            DamagedExtents: found.Count(damage => damage.Bytes > 0),
            DamagedBytes: found.Sum(damage => damage.Bytes),
            TornBytes: _tornBytes,
            DamagedHeaders: segments.Sum(static segment => segment.DamagedCopies),
            MissingSegments: _damage.Count(static damage => damage.Reason == LogStoreDamageReason.MissingSegment),
            IsCutShort: isCutShort,
            WasClosed: _isClosed,
            HasLost: log.HasNewDamage || isNotDurable,
            NewEpoch: !_isClosed || found.Count > 0 || _tornBytes > 0);
    }

    private readonly record struct Suspect(DamagedExtent Extent, (int Range, ObjectKey Key)? Key, LogStoreDamageReason Reason)
    {
        public long Bytes => Extent.End - Extent.Start;
    }
}

/// <summary>What opening a log store found, and what it dropped.</summary>
/// <param name="Segments">Segments of the log.</param>
/// <param name="CoveredSegments">Segments among them that were not read, because the index covers them.</param>
/// <param name="Records">Whole records found in the segments that were read, of every kind.</param>
/// <param name="Keys">Keys found, damaged ones included.</param>
/// <param name="DamagedKeys">Keys whose newest record is damaged: their reads fail until they are written or merged again.</param>
/// <param name="DamagedExtents">Damaged stretches of the log that no earlier opening had found, each one record or several in a row.</param>
/// <param name="DamagedBytes">Bytes of <see cref="DamagedExtents"/>.</param>
/// <param name="TornBytes">
/// Bytes of torn records at the end of the log, which were dropped. They were never acknowledged, unless later corruption only looks like a
/// torn write.
/// </param>
/// <param name="DamagedHeaders">Copies of segment headers that are damaged; nothing is lost while the other copy is whole.</param>
/// <param name="MissingSegments">Segments that should be there and are not.</param>
/// <param name="IsCutShort">True if the store was not closed and its last segment is shorter than it was created: its end is lost.</param>
/// <param name="WasClosed">True when the store had been closed in order.</param>
/// <param name="HasLost">True if an acknowledged write may have been lost. A torn write alone does not count.</param>
/// <param name="NewEpoch">True when a version may have been forgotten that others know, so that a new epoch begins.</param>
internal sealed record LogStoreRecovery(
    int Segments, int CoveredSegments, long Records, long Keys, long DamagedKeys, int DamagedExtents, long DamagedBytes,
    long TornBytes, int DamagedHeaders, int MissingSegments, bool IsCutShort, bool WasClosed, bool HasLost, bool NewEpoch);

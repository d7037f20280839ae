namespace OrleansKv.Storage.Log;

/// <summary>A place in the log up to which a scrub has come.</summary>
internal readonly record struct ScrubPosition(int Segment, int Offset);

/// <summary>What a step of a scrub has read and found.</summary>
/// <param name="Next">Where the next step begins; null at the end.</param>
/// <param name="Bytes">The bytes that it has passed.</param>
/// <param name="Damaged">Live records that it found damaged.</param>
/// <param name="Harmless">Damaged stretches without a live record.</param>
internal readonly record struct ScrubStep(ScrubPosition? Next, long Bytes, int Damaged, int Harmless);

/// <summary>
/// Verifies the log on the disk. A damaged live record is copied if memory still has it, and else marked as a read would mark it.
/// Compaction then rewrites the segment. It runs beside writes and compaction, for one caller at a time.
/// </summary>
internal sealed class LogScrub(
    SegmentLog log, GroupCommit<PendingRecord> commits, Func<int, LogRangeStore> rangeOf, DotEpochs epochs, RecoveredLog state,
    Compaction compaction, ILogger logger)
{
    private const int SliceBytes = 256 << 10;
    private const int StretchesPerStep = 1_024;

    /// <summary>The last segment of a pass that begins now.</summary>
    public int NewestSegment => log.Newest?.Number ?? 0;

    /// <summary>The keys that read as damaged.</summary>
    public long DamagedKeys => state.Index.Ranges.Sum(static range => range.Sum(static bucket => bucket.Damaged));

    /// <inheritdoc cref="Compaction.IsRewriting"/>
    public bool IsRewriting => compaction.IsRewriting;

    /// <summary>The bytes from a position to the end of a segment.</summary>
    public long BytesLeft(ScrubPosition from, int last) =>
        Between(from, last).Sum(segment => (long)Math.Max(0, segment.End - OffsetIn(segment, from)));

    /// <summary>Verifies a part of one segment.</summary>
    /// <param name="from">Where to begin.</param>
    /// <param name="last">The last segment of the pass.</param>
    /// <param name="rest">Is told of bytes that were read, and completes when more may be.</param>
    /// <param name="maxBytes">It ends with the first record beyond so many bytes.</param>
    /// <exception cref="IOException">The index cannot be used, or the store takes no writes. The step can be repeated.</exception>
    public async Task<ScrubStep> StepAsync(ScrubPosition from, int last, Func<int, Task> rest, int maxBytes)
    {
        if (Between(from, last).FirstOrDefault() is not { } segment) return default;
        var (start, end) = (OffsetIn(segment, from), segment.End);
        List<Stretch> found = [];
        int reached;
        try
        {
            reached = await ScanAsync(segment, start, end, maxBytes, found, rest);
        }
        catch (ObjectDisposedException) when (IsRemoved(segment))
        {
            // Compaction has verified what it copied from there.
            reached = end;
        }

        var (damaged, harmless) = found.Count == 0 || IsRemoved(segment) ? default : await TreatAsync(segment, found);
        var next = reached < end ? new ScrubPosition(segment.Number, reached) : new ScrubPosition(segment.Number + 1, 0);
        return new ScrubStep(next, Math.Max(0, reached - start), damaged, harmless);
    }

    private static int OffsetIn(Segment segment, ScrubPosition position) => segment.Number == position.Segment ? position.Offset : 0;

    private IEnumerable<Segment> Between(ScrubPosition from, int last) => log.Sealed().Append(log.Newest).OfType<Segment>()
        .Where(segment => segment.Number >= from.Segment && segment.Number <= last);

    private bool IsRemoved(Segment segment) => log.EndOf(segment.Number) == 0;

    /// <summary>Collects what is not whole, and returns where it stopped.</summary>
    private async Task<int> ScanAsync(Segment segment, int start, int end, int maxBytes, List<Stretch> found, Func<int, Task> rest)
    {
        if (start == 0 && !await HasWholeHeaderAsync(segment)) found.Add(new Stretch(0, SegmentHeader.Bytes, null));
        var paid = start = Math.Max(start, SegmentHeader.Bytes);
        if (start >= end) return end;
        var scanner = new SegmentScanner(segment.File, segment.Number, log.StoreId, end, start)
        {
            IsUncached = true,
            Load = log.Meter.Reads,
        };
        var reached = start;
        while (reached - start < maxBytes && found.Count < StretchesPerStep && await scanner.MoveNextAsync())
        {
            reached = scanner.Offset + scanner.Length;
            if (scanner.Kind != StretchKind.Record) found.Add(new Stretch(scanner.Offset, reached, KeyOf(scanner)));
            if (reached - paid < SliceBytes) continue;
            await rest(reached - paid);
            paid = reached;
        }

        await rest(reached - paid);
        return reached;
    }

    private static (int Range, ObjectKey Key)? KeyOf(SegmentScanner scanner) =>
        scanner is { Kind: StretchKind.DamagedRecord, Head.Kind: RecordKind.Set }
        && RecordCodec.TryReadKey(scanner.Key, out var range, out var key) ? (range, key) : null;

    private static async Task<bool> HasWholeHeaderAsync(Segment segment)
    {
        var bytes = new byte[SegmentHeader.Bytes];
        try
        {
            var read = await segment.File.ReadUncachedAsync(bytes, 0);
            return SegmentHeader.Read(bytes.AsSpan(0, read), out var damagedCopies) is not null && damagedCopies == 0;
        }
        catch (IOException)
        {
            // It is reported as damage, like any other bytes that cannot be read.
            return false;
        }
    }

    private async Task<(int Damaged, int Harmless)> TreatAsync(Segment segment, List<Stretch> found)
    {
        var known = epochs.DamageIn(segment.Number);
        var torn = known.FindAll(static extent => extent.IsTorn);
        found.RemoveAll(stretch => torn.Exists(extent => extent.Start <= stretch.Start && stretch.End <= extent.End));
        if (found.Count == 0) return default;

        var (damaged, hit) = (0, new HashSet<Stretch>());
        await foreach (var (range, key, place) in LiveRecordsAsync(segment.Number, found))
        {
            hit.UnionWith(found.Where(stretch => stretch.Overlaps(place)));
            damaged++;
            var record = new byte[place.Length];
            if (!await range.TryReadAsync(key, place, record)) continue;
            await commits.AppendAsync(new PendingRecord(range, key, place, record));
            epochs.CountHarmless();
        }

        // A key that a read has marked meanwhile is no longer found above.
        known = epochs.DamageIn(segment.Number);
        var harmless = found.FindAll(stretch =>
            !hit.Contains(stretch) && !known.Exists(extent => extent.Start < stretch.End && stretch.Start < extent.End));
        foreach (var stretch in harmless)
        {
            logger.DeadBytesDamaged(segment.Name, stretch.Start);
            epochs.CountHarmless();
        }

        compaction.Rewrite(segment.Number);
        if (segment == log.Newest) await commits.AppendAsync(new PendingRecord([]) { SealsSegment = true });
        return (damaged, harmless.Count);
    }

    /// <summary>The live records in damaged stretches. Where one does not name its key, only a scan of the index finds them.</summary>
    private async IAsyncEnumerable<(LogRangeStore Range, ObjectKey Key, RecordPlace Place)> LiveRecordsAsync(
        int segment, List<Stretch> found)
    {
        foreach (var stretch in found)
        {
            if (stretch.Key is var (range, key) && await state.Index[range].FindAsync(key) is { Place: var place } && IsIn(place, stretch))
                yield return (rangeOf(range), key, place);
        }

        var unnamed = found.FindAll(static stretch => stretch is { Key: null, Start: > 0 });
        foreach (var keys in unnamed.Count > 0 ? state.Index.Ranges : [])
        {
            await foreach (var page in keys.PagePlacesAsync(place => place.Segment == segment && unnamed.Exists(each => IsIn(place, each))))
            {
                foreach (var (held, place) in page) yield return (rangeOf(keys.Range), held.Key, place);
            }
        }

        bool IsIn(RecordPlace place, Stretch stretch) => place.Segment == segment && !place.IsDamaged && stretch.Overlaps(place);
    }

    /// <summary>Damaged bytes of a segment, with their key if they are a record whose head is whole.</summary>
    private readonly record struct Stretch(int Start, int End, (int Range, ObjectKey Key)? Key)
    {
        public bool Overlaps(RecordPlace place) => Start < place.Offset + place.Length && place.Offset < End;
    }
}

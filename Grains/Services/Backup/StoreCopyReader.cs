using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Backup;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Services.SetAside;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Reads what a copy of a log store has of keys, and changes nothing. It indexes the copy in temporary files, so its memory
/// does not grow with the keys. The calls may block.
/// </summary>
internal sealed class StoreCopyReader : IAsyncDisposable
{
    /// <summary>What is handed on at once, unless one record is larger.</summary>
    private const int PieceBytes = 1024 * 1024;

    /// <summary>Records with no more than this between them are read together.</summary>
    private const int GapBytes = 64 * 1024;

    private const int BucketsPerPiece = 256, RecordsPerPage = 4_096;

    /// <summary>Where stores from before the catalog have them.</summary>
    private static readonly ObjectKey AccessKeys = new(BucketLookup.ReservedBucket, "$access");

    private readonly List<Segment> _segments;
    private readonly ulong _storeId;
    private readonly BackupMetadata _metadata;

    /// <summary>For each <see cref="BackupPart"/>, the records that may belong to it, in the order of the log.</summary>
    private readonly ScratchRows _found = new();

    private StoreCopyReader(List<Segment> segments, ulong storeId, BackupMetadata metadata) =>
        (_segments, _storeId, _metadata) = (segments, storeId, metadata);

    /// <summary>Bytes of the newest records of all keys.</summary>
    public long Bytes { get; private set; }

    /// <summary>How many damaged records were found so far, and stretches of damage that nobody can tell records in.</summary>
    public long Damaged { get; private set; }

    /// <summary>Opens a copy.</summary>
    /// <exception cref="StoreUnusableException">It is none that this program can read; the message says why.</exception>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static ValueTask<StoreCopyReader> OpenAsync(IStoreDirectory directory) => OpenAsync(directory, new BackupMetadata());

    /// <summary>Opens one of the copies that share the metadata. All must be open before the first is read.</summary>
    internal static async ValueTask<StoreCopyReader> OpenAsync(IStoreDirectory directory, BackupMetadata metadata)
    {
        var segments = await SegmentCatalog.OpenAsync(directory, node: null);
        StoreCopyReader? reader = null;
        try
        {
            var header = segments.Find(static segment => segment.Header is not null)?.Header
                ?? throw new StoreUnusableException($"There is no store in {directory.Name}: it has no segments.");
            reader = new StoreCopyReader(segments, header.StoreId, metadata);
            await reader.FindRecordsAsync();
            return reader;
        }
        catch
        {
            reader?._found.Dispose();
            await DisposeAsync(segments);
            throw;
        }
    }

    /// <summary>Reads version sets, in the order of the log, some at a time: records as <see cref="IRestoreGrain"/> takes them.</summary>
    /// <param name="part">Which ones.</param>
    /// <param name="known">
    /// By the hash of each key the digest of the last set that was read of it, here or in another copy: that is not read again.
    /// </param>
    /// <param name="now">When the restore began: it decides which keys have ended.</param>
    public IAsyncEnumerable<byte[]> ReadAsync(BackupPart part, IDictionary<ulong, uint> known, DateTimeOffset now) =>
        ReadAsync(part, key => known.TryGetValue(key, out var digest) ? digest : null, (key, digest) => known[key] = digest, now);

    /// <summary>The same for more keys than fit in memory.</summary>
    internal IAsyncEnumerable<byte[]> ReadNewAsync(BackupPart part, RestoredKeys known, DateTimeOffset now) =>
        ReadAsync(part, known.Find, known.Set, now);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _found.Dispose();
        return DisposeAsync(_segments);
    }

    private async ValueTask FindRecordsAsync()
    {
        using var engine = ScratchIndex.Open();
        var recovery = await LogRecovery.RunAsync(_segments, new KeyIndex(engine), 0, NullLogger.Instance);
        // Where the key of a damaged record is known, it is in the index. What the node knew of, others have made good.
        Damaged = recovery.Damage.LongCount(static damage => damage is { Reason: not LogStoreDamageReason.DamagedRecord, IsKnown: false });
        if (recovery.Log.Recovery.IsCutShort) Damaged++;
        var states = new List<(string Name, ImmutableArray<byte> Json)>();
        foreach (var range in recovery.Log.Index.Ranges)
        {
            await foreach (var page in range.PagePlacesAsync(static _ => true))
            {
                foreach (var (state, place) in page)
                {
                    var (key, hasIntent) = (state.Key, state.Is(KeyTraits.Intent));
                    if ((hasIntent || TransactionTable.IsTable(key)) && !place.IsDamaged && await ReadSetAsync(place) is { } set)
                        _metadata.Transactions.Learn(key, set);
                    if (key == AccessKeys && !place.IsDamaged && await ReadStateAsync(place) is { } keys) _metadata.AccessObjects.Add(keys);
                    else if (range.Range < NodeStates.FirstRange) Add(key, place, hasIntent);
                    else if (key.Key.Split('/')[0] is var name && BackupMetadata.Needs(name) && await ReadStateAsync(place) is { } json)
                        states.Add((name, json));
                }
            }
        }

        _metadata.Learn(states.ToLookup(static each => each.Name, static each => each.Json));
        _found.Flush();
    }

    private void Add(ObjectKey key, RecordPlace place, bool hasIntent)
    {
        var isBucket = key.Bucket == BucketLookup.ReservedBucket;
        if (!isBucket && !_metadata.Selection.Takes(key) && !IsSetAsideIntoSelection(key)) return;
        if (place.IsDamaged) Damaged++;
        // The new cluster has its own promises and decisions.
        if (place.IsDamaged || key == AccessKeys || RegisterRecords.IsInternal(key.Bucket)) return;
        var row = new Found(KeyHash.Of(key), place).ToRow();
        _found.Put((int)(isBucket ? BackupPart.Buckets : BackupPart.Values), place.Position, row);
        if (!isBucket && (hasIntent || RecordDigest.MayEnd(place.Digest))) _found.Put((int)BackupPart.Ended, place.Position, row);
        Bytes += place.Length;
    }

    private bool IsSetAsideIntoSelection(ObjectKey key) => _metadata.Selection.Takes((StrayWrites.BucketBeside(key.Bucket), key.Key));

    private async IAsyncEnumerable<byte[]> ReadAsync(
        BackupPart part, Func<ulong, uint?> findKnown, Action<ulong, uint> setKnown, DateTimeOffset now)
    {
        if (part == BackupPart.Buckets && _metadata.HasCatalog)
        {
            foreach (var some in _metadata.Properties.Where(each => findKnown(KeyHash.Of(each.Key)) is null).Chunk(BucketsPerPiece))
            {
                var records = new MemoryStream();
                LooseRecords.Write(some, records);
                foreach (var each in some) setKnown(KeyHash.Of(each.Key), 0);
                yield return records.ToArray();
            }
            yield break;
        }

        var wanted = _found.Scan((int)part).Select(Found.Read).Where(record => findKnown(record.Key) != record.Place.Digest);
        var piece = new MemoryStream();
        foreach (var near in wanted.Chunk(RecordsPerPage).SelectMany(static page => RunsOf([.. page])))
        {
            var (start, last) = (near[0].Place, near[^1].Place);
            var run = new byte[last.Offset + last.Length - start.Offset];
            await FillAsync(start, run);
            foreach (var (key, place) in near)
            {
                var record = run.AsMemory(place.Offset - start.Offset, place.Length);
                // Again by itself, so that one place that cannot be read costs one record.
                if ((Open(record.Span, place) ?? await ReadAloneAsync(place, record)) is not { } head) continue;
                if (part != BackupPart.Buckets && HasEnded(record.Span, head, place, now) != (part == BackupPart.Ended)) continue;
                record = Settle(record, head);
                if (record.IsEmpty) continue;
                if (piece.Length > 0 && piece.Length + record.Length > PieceBytes)
                {
                    yield return piece.ToArray();
                    piece.SetLength(0);
                }

                RecordFormat.Place(record.Span, storeId: 0, (ulong)piece.Length, allBeforeIsDurable: false);
                piece.Write(record.Span);
                setKnown(key, place.Digest);
            }
        }

        if (piece.Length > 0) yield return piece.ToArray();
    }

    private static async ValueTask DisposeAsync(List<Segment> segments)
    {
        foreach (var segment in segments) await segment.File.DisposeAsync();
    }

    private static IEnumerable<List<Found>> RunsOf(List<Found> records)
    {
        for (int first = 0, behind; first < records.Count; first = behind)
        {
            behind = RecordPlace.EndOfRun(records, static record => record.Place, first, GapBytes, PieceBytes);
            yield return records[first..behind];
        }
    }

    private bool HasEnded(ReadOnlySpan<byte> record, RecordHead head, RecordPlace place, DateTimeOffset now) =>
        (RecordDigest.MayEnd(place.Digest) || VersionSetCodec.MayHaveIntent(head.BodyOf(record)))
        && VersionSetCodec.TryRead(head.BodyOf(record), out var set)
        && _metadata.Transactions.Settle(set).Live(now).IsEmpty;

    private async ValueTask<VersionSet?> ReadSetAsync(RecordPlace place)
    {
        var record = new byte[place.Length];
        await FillAsync(place, record);
        return Open(record, place) is { } head && VersionSetCodec.TryRead(head.BodyOf(record), out var set) && set.Verify() ? set : null;
    }

    private async ValueTask<ImmutableArray<byte>?> ReadStateAsync(RecordPlace place)
    {
        var record = new byte[place.Length];
        if (await ReadAloneAsync(place, record) is not { } head) return null;
        if (VersionSetCodec.TryRead(head.BodyOf(record), out var set) && set.Siblings is [var state])
            return state.Content.Value;
        Damaged++;
        return null;
    }

    /// <summary>The record as its node would leave it after sweeping and setting aside, with no intent; empty for nothing.</summary>
    private Memory<byte> Settle(Memory<byte> record, RecordHead head)
    {
        if (!RecordCodec.TryReadKey(head.KeyOf(record.Span), out var range, out var key)) return record;
        var (cutoff, isFenced) = (_metadata.Deletions.CutoffOf(key), _metadata.Catalog.EntryOf(key.Bucket).IsFenced());
        var body = head.BodyOf(record.Span);
        if ((cutoff == 0 && !isFenced && !VersionSetCodec.MayHaveIntent(body)) || !VersionSetCodec.TryRead(body, out var set))
            return record;
        var left = _metadata.Transactions.Settle(_metadata.Deletions.Apply(key, set));
        if (left.IsNothing || (cutoff > 0 && RegisterRecords.ProposalOf(left)?.Written.UnixMilliseconds <= cutoff)) return default;
        if (isFenced && !set.IsRegister()) (key, left) = ((StrayWrites.BucketBeside(key.Bucket), key.Key), WithOwnActors(left));
        if (key.Bucket != BucketLookup.ReservedBucket && !_metadata.Selection.Takes(key)) return default;
        if (ReferenceEquals(left, set)) return record;
        var (buffer, length) = RecordCodec.Set(range, key, left, Array.MaxLength);
        record = buffer[..length];
        RecordBuffers.Return(buffer);
        return record;
    }

    /// <summary>The other bucket may have the key already, with dots of the same node. Neither value may replace the other.</summary>
    internal static VersionSet WithOwnActors(VersionSet set)
    {
        var versions = set.Siblings
            .Select(static each => each with { Dot = new(new Actor("$aside", each.Dot.Actor.Epoch), each.Dot.Counter) })
            .DistinctBy(static each => each.Dot).OrderBy(static each => each.Dot).ToImmutableArray();
        return new(versions.Aggregate(CausalContext.Empty, static (context, each) => context.With(each.Dot, each.Written)), versions);
    }

    private RecordHead? Open(ReadOnlySpan<byte> record, RecordPlace place) =>
        RecordFormat.TryRead(record, _storeId, place.Position, out var head) && head.Length == place.Length ? head : null;

    private async ValueTask<RecordHead?> ReadAloneAsync(RecordPlace place, Memory<byte> record)
    {
        await FillAsync(place, record);
        var head = Open(record.Span, place);
        if (head is null) Damaged++;
        return head;
    }

    private async ValueTask FillAsync(RecordPlace start, Memory<byte> run)
    {
        try
        {
            await _segments.Find(segment => segment.Number == start.Segment)!.File.ReadAsync(run, start.Offset);
        }
        catch (IOException)
        {
            // What cannot be read is not whole, and counts as damaged.
        }
    }

    private readonly record struct Found(ulong Key, RecordPlace Place)
    {
        public static Found Read(byte[] bytes)
        {
            var row = new RowReader(bytes);
            return new Found(row.Fixed64(), new RecordPlace((int)row.Number(), (int)row.Number(), (int)row.Number(), row.Fixed32()));
        }

        public byte[] ToRow() =>
            RowWriter.Value().Fixed64(Key).Number(Place.Segment).Number(Place.Offset).Number(Place.Length).Fixed32(Place.Digest).ToArray();
    }
}

/// <summary>The parts of a backup, in the order in which they are restored.</summary>
internal enum BackupPart
{
    /// <summary>The properties of buckets, by which the rest is stored.</summary>
    Buckets,

    /// <summary>Keys with a value.</summary>
    Values,

    /// <summary>
    /// Keys that were deleted or have expired. They come last: the new cluster may forget them as soon as it has them, and an older value
    /// of another node's copy must not come after that.
    /// </summary>
    Ended,
}

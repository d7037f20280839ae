using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;
using OrleansKv.Versioning;

namespace OrleansKv.Backup;

/// <summary>
/// Reads what a copy of a log store has of keys, and changes nothing. To open it takes as much memory as the node needs for its index; then
/// 32 bytes remain for each key.
/// </summary>
public sealed class StoreCopyReader : IAsyncDisposable
{
    /// <summary>What is handed on at once, unless one record is larger.</summary>
    private const int PieceBytes = 1024 * 1024;

    /// <summary>Records with no more than this between them are read together.</summary>
    private const int GapBytes = 64 * 1024;

    private const int BucketsPerPiece = 256;

    /// <summary>Where stores from before the catalog have them.</summary>
    private static readonly ObjectKey AccessKeys = new(BucketLookup.ReservedBucket, "$access");

    private readonly List<Segment> _segments;
    private readonly List<Found> _found;
    private readonly ulong _storeId;
    private readonly BackupMetadata _metadata;

    private StoreCopyReader(List<Segment> segments, ulong storeId, List<Found> found, long damaged, BackupMetadata metadata)
    {
        (_segments, _storeId, _found, Damaged, _metadata) = (segments, storeId, found, damaged, metadata);
        Bytes = found.Sum(static record => (long)record.Place.Length);
    }

    /// <summary>Bytes of the newest records of all keys.</summary>
    public long Bytes { get; }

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
        try
        {
            var header = segments.Find(static segment => segment.Header is not null)?.Header
                ?? throw new StoreUnusableException($"There is no store in {directory.Name}: it has no segments.");
            var log = await IndexSnapshots.ReadNewestAsync(directory, segments, cacheBytes: 0, NullLogger.Instance);
            var recovery = new LogRecovery([.. segments], log, NullLogger.Instance);
            await recovery.RunAsync();
            var found = new List<Found>();
            // Where the key of a damaged record is known, it is in the index. What the node knew of, others have made good.
            var damaged = recovery.Damage.LongCount(
                static damage => damage is { Reason: not LogStoreDamageReason.DamagedRecord, IsKnown: false });
            if (log.Recovery.IsCutShort) damaged++;
            foreach (var index in log.Indexes.Values.Where(static index => index.Range < NodeStates.FirstRange))
            {
                foreach (var (key, place) in index.Where(static _ => true))
                {
                    if (place.IsDamaged) damaged++;
                    // The new cluster has its own access keys, promises and decisions.
                    else if (!Removal.Is(key, place) && key != AccessKeys && !RegisterRecords.IsInternal(key.Bucket))
                        found.Add(new Found(KeyHash.Of(key), place, key.Bucket == BucketLookup.ReservedBucket));
                }
            }

            found.Sort(static (left, right) => left.Place.Position.CompareTo(right.Place.Position));
            var reader = new StoreCopyReader(segments, header.StoreId, found, damaged, metadata);
            var states = log.Indexes.Values.Where(static index => index.Range >= NodeStates.FirstRange);
            var read = new List<(string Name, ImmutableArray<byte> Json)>();
            foreach (var (key, place) in states.SelectMany(static index => index.Where(static _ => true)))
                if (key.Key.Split('/')[0] is var name && BackupMetadata.Needs(name) && await reader.ReadStateAsync(place) is { } json)
                    read.Add((name, json));
            metadata.Learn(read.ToLookup(static each => each.Name, static each => each.Json));
            return reader;
        }
        catch
        {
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
    public async IAsyncEnumerable<byte[]> ReadAsync(BackupPart part, IDictionary<ulong, uint> known, DateTimeOffset now)
    {
        if (part == BackupPart.Buckets && _metadata.HasCatalog)
        {
            foreach (var some in _metadata.Properties.Where(each => known.TryAdd(KeyHash.Of(each.Key), 0u)).Chunk(BucketsPerPiece))
            {
                var records = new MemoryStream();
                LooseRecords.Write(some, records);
                yield return records.ToArray();
            }
            yield break;
        }

        var wanted = _found.FindAll(
            record => IsIn(part, record) && !(known.TryGetValue(record.Key, out var digest) && digest == record.Place.Digest));
        var piece = new MemoryStream();
        for (var first = 0; first < wanted.Count;)
        {
            var behind = RecordPlace.EndOfRun(wanted, static record => record.Place, first, GapBytes, PieceBytes);
            var (start, last) = (wanted[first].Place, wanted[behind - 1].Place);
            var run = new byte[last.Offset + last.Length - start.Offset];
            await FillAsync(start, run);
            for (; first < behind; first++)
            {
                var (key, place, _) = wanted[first];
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
                known[key] = place.Digest;
            }
        }

        if (piece.Length > 0) yield return piece.ToArray();
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => DisposeAsync(_segments);

    private static async ValueTask DisposeAsync(List<Segment> segments)
    {
        foreach (var segment in segments) await segment.File.DisposeAsync();
    }

    private static bool IsIn(BackupPart part, Found record) =>
        record.IsBucket == (part == BackupPart.Buckets) && (part != BackupPart.Ended || RecordDigest.MayEnd(record.Place.Digest));

    private static bool HasEnded(ReadOnlySpan<byte> record, RecordHead head, RecordPlace place, DateTimeOffset now) =>
        RecordDigest.MayEnd(place.Digest)
        && VersionSetCodec.TryRead(head.BodyOf(record), out var set)
        && set.Live(now).IsEmpty;

    private async ValueTask<ImmutableArray<byte>?> ReadStateAsync(RecordPlace place)
    {
        var record = new byte[place.Length];
        if (await ReadAloneAsync(place, record) is not { } head) return null;
        if (VersionSetCodec.TryRead(head.BodyOf(record), out var set) && set.Siblings is [var state])
            return state.Content.Value;
        Damaged++;
        return null;
    }

    /// <summary>The record as its node would have left it after sweeping and setting aside; empty for nothing.</summary>
    private Memory<byte> Settle(Memory<byte> record, RecordHead head)
    {
        if (!RecordCodec.TryReadKey(head.KeyOf(record.Span), out var range, out var key)) return record;
        var (cutoff, isFenced) = (_metadata.Deletions.CutoffOf(key), _metadata.Catalog.EntryOf(key.Bucket).IsFenced());
        if ((cutoff == 0 && !isFenced) || !VersionSetCodec.TryRead(head.BodyOf(record.Span), out var set)) return record;
        var left = _metadata.Deletions.Apply(key, set);
        if (left.IsNothing || (cutoff > 0 && RegisterRecords.ProposalOf(left)?.Written.UnixMilliseconds <= cutoff)) return default;
        if (isFenced && !set.IsRegister()) (key, left) = ((StrayWrites.BucketBeside(key.Bucket), key.Key), WithOwnActors(left));
        else if (ReferenceEquals(left, set)) return record;
        var (buffer, length) = RecordCodec.Set(range, key, left, Array.MaxLength);
        record = buffer[..length];
        RecordBuffers.Return(buffer);
        return record;
    }

    /// <summary>The other bucket may have the key already, with dots of the same node. Neither value may replace the other.</summary>
    private static VersionSet WithOwnActors(VersionSet set)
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

    private readonly record struct Found(ulong Key, RecordPlace Place, bool IsBucket);
}

/// <summary>The parts of a backup, in the order in which they are restored.</summary>
public enum BackupPart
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

/// <summary>
/// Records of version sets on their way from a backup to a cluster: as they are in a log, one behind the other, but for what ties them to
/// their place there. Instead of the store's id they have 0, and the position is the place among the others.
/// </summary>
internal static class LooseRecords
{
    /// <summary>The largest n in records of bucket properties. What cannot be read counts as more than any cluster takes.</summary>
    public static int MostReplicas(byte[] records)
    {
        if (!TryRead(records, out var sets)) return int.MaxValue;
        try
        {
            return sets.SelectMany(static held => held.Set.Siblings)
                .Select(static sibling => BucketDocument.Read(sibling.Content.Value.AsSpan()).N).DefaultIfEmpty().Max();
        }
        catch (JsonException)
        {
            return int.MaxValue;
        }
    }

    public static void Write(IEnumerable<KeyVersions> sets, MemoryStream to)
    {
        var start = to.Length;
        foreach (var (key, set) in sets)
        {
            var (buffer, length) = RecordCodec.Set(range: 0, key, set, Array.MaxLength);
            RecordFormat.Place(buffer.AsSpan(0, length), storeId: 0, (ulong)(to.Length - start), allBeforeIsDurable: false);
            to.Write(buffer, 0, length);
            RecordBuffers.Return(buffer);
        }
    }

    /// <summary>Reads all of them; false when they are not whole, or something else is among them.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out List<KeyVersions> sets)
    {
        sets = [];
        try
        {
            for (var at = 0; at < bytes.Length;)
            {
                var rest = bytes[at..];
                if (!RecordFormat.TryRead(rest, storeId: 0, (ulong)at, out var head) || head.Kind != RecordKind.Set) return false;
                if (!RecordCodec.TryReadKey(head.KeyOf(rest), out _, out var key)) return false;
                if (!VersionSetCodec.TryRead(head.BodyOf(rest), out var set) || set.IsNothing) return false;
                sets.Add(new KeyVersions(key, set));
                at += head.Length;
            }
        }
        catch (DecoderFallbackException)
        {
            // A store's own keys are always text; those of a message need not be.
            return false;
        }

        return true;
    }
}

using System.Runtime.InteropServices;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Partitions;
using OrleansKv.Primitives.Consensus;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Services.Backup;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Versioning;

namespace OrleansKv.Commands.Backup;

/// <summary>What a key needs to be as in the backup.</summary>
internal enum Remedy
{
    None,
    Change,
    BringBack,
    Delete,
}

/// <summary>One key, and the records of a <see cref="ReplaceRequest"/> that make it as in the backup. Removals come first.</summary>
internal sealed record KeyDifference(Remedy Remedy, IEnumerable<KeyVersions> Records);

/// <summary>
/// Compares the keys of a live bucket with those of a backup. Both come in any order, so it sorts their digests by name in a temporary
/// index, where the cells of a value stand together. It keeps only those values of the backup that differ. The calls block.
/// </summary>
/// <param name="selection">The bucket and the prefix.</param>
/// <param name="bucket">The properties by which readers will see the keys.</param>
/// <param name="now">One moment decides for both sides what has expired.</param>
internal sealed class BucketComparison(RestoreSelection selection, BucketProperties bucket, DateTimeOffset now) : IDisposable
{
    private static readonly Comparer<byte[]> ByteOrder = Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    private readonly Lock _lock = new();
    private readonly RecordSpool _spool = new();
    private readonly IOrderedIndex _rows = ScratchIndex.Open();

    /// <summary>Where the backup's pages of large collections are in the spool, by their keys.</summary>
    private readonly Lazy<IOrderedIndex> _pages = new(static () => ScratchIndex.Open());

    /// <summary>Each side's heads with trims, by their partitions. The records that those have taken count as deleted.</summary>
    private readonly Dictionary<string, PartitionHead> _liveTrims = [], _savedTrims = [];

    /// <summary>The bucket that the records are in.</summary>
    public string StoredAs { get; } = bucket.Type is null ? selection.Bucket! : CellNames.BucketOf(selection.Bucket!);

    /// <summary>Safe for concurrent use. All live records come before the first of the backup.</summary>
    public void AddLive(IEnumerable<KeyVersions> records) => Add(records, _liveTrims, (_, record, contents, digest) =>
        contents.IsDefault ? new() { LivePlace = _spool.Add(record) } : new() { Live = digest, LiveRevision = RevisionOf(record) });

    /// <inheritdoc cref="AddLive"/>
    public void AddSaved(List<KeyVersions> records)
    {
        foreach (var (key, set) in records.Where(record => PartitionNames.IsPage(record.Key.Key) && selection.Takes(record.Key)))
        {
            if (set.Siblings is not [{ Content: { IsTombstone: false } page }, ..]) continue;
            lock (_lock)
            {
                var place = MemoryMarshal.AsBytes([_spool.Add(ReplaceRequest.RecordOf(key, [page]))]).ToArray();
                _pages.Value.Write([new(Encoding.UTF8.GetBytes(key.Key), place)]);
            }
        }

        Add(records, _savedTrims, (name, record, contents, digest) =>
        {
            var row = _rows.Get(name) is { } bytes ? MemoryMarshal.Read<Row>(bytes) : default;
            row = WithoutTrimmed(record.Key.Key, row) with { SavedRevision = RevisionOf(record) };
            return contents.IsDefault ? row with { SavedPlace = _spool.Add(record) }
                : row.Live == digest ? row with { Saved = digest }
                : row with { Saved = digest, SavedPlace = _spool.Add(ReplaceRequest.RecordOf(record.Key, contents)) };
        });
    }

    /// <summary>Each key that has a value on either side. It may be called again, and is for one thread at a time.</summary>
    /// <exception cref="InvalidDataException">A counter is not readable.</exception>
    public IEnumerable<KeyDifference> Keys()
    {
        foreach (var rows in Adjacent(Scan(), each => bucket.Type is null ? each.Name : CellNames.ValueOf(each.Name).ToString()))
        {
            var parts = Adjacent(rows, each => IsCounter(each.Name) && CellNames.IsShare(each.Name) ? FirstOf(each.Name) : each.Name)
                .Select(PartOf).ToList();
            var (isLive, isSaved) = (parts.Exists(static each => each.Live != 0), parts.Exists(static each => each.Saved != 0));
            if (!isLive && !isSaved) continue;
            parts.RemoveAll(static each => each.Live == each.Saved);
            yield return new(
                parts.Count == 0 ? Remedy.None : !isLive ? Remedy.BringBack : isSaved ? Remedy.Change : Remedy.Delete,
                parts.OrderBy(static each => each.Saved != 0).SelectMany(each => WithPages(each.Record())));
        }
    }

    public void Dispose()
    {
        _rows.Dispose();
        if (_pages.IsValueCreated) _pages.Value.Dispose();
        _spool.Dispose();
    }

    private static IEnumerable<List<T>> Adjacent<T>(IEnumerable<T> items, Func<T, string> groupOf)
    {
        var (group, name) = (new List<T>(), "");
        foreach (var item in items)
        {
            var next = groupOf(item);
            if (next != name && group.Count > 0)
            {
                yield return group;
                group = [];
            }

            name = next;
            group.Add(item);
        }

        if (group.Count > 0) yield return group;
    }

    private long RevisionOf(KeyVersions record) =>
        bucket.PartitionBy is not null && RegisterRecords.ProposalOf(record.Set) is { } held ? RegisterNotes.Read(held.Notes).Revision : 0;

    private Row WithoutTrimmed(string key, Row row)
    {
        if (_liveTrims.Count + _savedTrims.Count == 0) return row;
        var partition = PartitionNames.PartitionOf(key, bucket.PartitionBy).ToString();
        return row with
        {
            Live = IsTrimmed(_liveTrims, row.LiveRevision) ? 0 : row.Live,
            Saved = IsTrimmed(_savedTrims, row.SavedRevision) ? 0 : row.Saved,
        };

        bool IsTrimmed(Dictionary<string, PartitionHead> heads, long revision) =>
            heads.GetValueOrDefault(partition)?.CoverOf(key).Revision is > 0 and var upTo && revision <= upTo;
    }

    private bool IsCounter(string name) => bucket.Type is not null && CellNames.TypeOf(name) == DataType.Counter;

    private string FirstOf(string share) => CellNames.FirstOf((StoredAs, share)).Key;

    /// <summary>The cell of a counter gets no contents: what it comes to depends on the other cells.</summary>
    private void Add(
        IEnumerable<KeyVersions> records, Dictionary<string, PartitionHead> trims,
        Func<byte[], KeyVersions, ImmutableArray<ValueContent>, UInt128, Row> rowOf)
    {
        var isLinearizable = bucket.Consistency == Consistency.Linearizable;
        var areHeads = records
            .Where(record => record.Key.Bucket == StoredAs && selection.Takes(record.Key) && record.Set.IsRegister() == isLinearizable)
            .ToLookup(static record => PartitionNames.IsHidden(record.Key.Key));
        // A head itself stays as it is, so that no number is used twice.
        foreach (var (key, set) in areHeads[true].Where(record => PartitionHead.Fits(record, bucket)))
        {
            // The start counts too: a sweep may have ended between the read of a key and that of its head.
            if (new Register(RegisterRecords.ProposalOf(set), floor: 0).Head is not { Start: null, Trims.IsEmpty: true } and var head)
                lock (_lock) trims[PartitionNames.PartitionOf(key.Key, bucket.PartitionBy).ToString()] = head with { Pending = [] };
        }

        var shown = (
            from record in areHeads[false]
            let contents = IsCounter(record.Key.Key) ? default
                : bucket.Type is null ? ShownContents.OfKey(record.Set, bucket.Conflict, now)
                : ShownContents.OfCell(record.Set, now)
            where contents.IsDefault || !contents.IsEmpty
            select (Name: Encoding.UTF8.GetBytes(record.Key.Key), record, contents, Digest: DigestOf(contents)))
            .OrderBy(static each => each.Name, ByteOrder).ToList();
        if (shown.Count == 0) return;
        lock (_lock)
        {
            _rows.Write([.. shown.Select(each => KeyValuePair.Create(
                each.Name, (byte[]?)MemoryMarshal.AsBytes([rowOf(each.Name, each.record, each.contents, each.Digest)]).ToArray()))]);
        }

        static UInt128 DigestOf(ImmutableArray<ValueContent> contents) => contents.IsDefault ? 0 : ShownContents.DigestOf(contents);
    }

    /// <summary>The head of a large collection follows its pages. The cluster refuses it if the backup lacks one.</summary>
    private IEnumerable<KeyVersions> WithPages(KeyVersions record)
    {
        var head = PageNames.HeadIn(record.Set);
        var (open, seen) = (new Stack<PageId>(head?.Roots.Select(static root => root.Id) ?? []), new HashSet<PageId>());
        while (open.TryPop(out var id))
        {
            if (!seen.Add(id)) continue;
            if (!head!.Inline.TryGetValue(id, out var bytes))
            {
                if (_pages.Value.Get(Encoding.UTF8.GetBytes(PageNames.KeyOf(record.Key, id).Key)) is not { } place) continue;
                var page = _spool.Read(MemoryMarshal.Read<SpoolPlace>(place));
                bytes = [.. page.Set.Siblings[0].Content.Value];
                yield return page;
            }

            foreach (var child in PagedHead.ChildrenOf(bytes).Ids) open.Push(child);
        }

        yield return record;
    }

    private IEnumerable<(string Name, Row Row)> Scan()
    {
        // No UTF-8 text has the last byte.
        using var cursor = _rows.Seek([0], [byte.MaxValue]);
        while (cursor.MoveNext())
        {
            var name = Encoding.UTF8.GetString(cursor.Key);
            yield return (name, WithoutTrimmed(name, MemoryMarshal.Read<Row>(cursor.Value)));
        }
    }

    /// <summary>Makes one part of a key, a register, an element, or all cells of a counter.</summary>
    private Part PartOf(List<(string Name, Row Row)> cells)
    {
        var (name, row) = cells[0];
        if (!IsCounter(name)) return new(row.Live, row.Saved, Wanted);
        var (live, saved) = (CounterOf(static each => each.LivePlace), CounterOf(static each => each.SavedPlace));
        var first = CellNames.IsShare(name) ? FirstOf(name) : name;
        return new(ShownContents.DigestOf(live), ShownContents.DigestOf(saved), () => ReplaceRequest.RecordOf((StoredAs, first), saved));

        KeyVersions Wanted() => row.Saved == 0 ? ReplaceRequest.RecordOf((StoredAs, name), []) : _spool.Read(row.SavedPlace);

        ImmutableArray<ValueContent> CounterOf(Func<Row, SpoolPlace> side) => ShownContents.OfCounter(
            [.. cells.Where(cell => side(cell.Row) != default).Select(cell => (cell.Name, _spool.Read(side(cell.Row)).Set))], now);
    }

    /// <summary>A digest is 0 where that side has no value.</summary>
    private readonly record struct Row(
        UInt128 Live, UInt128 Saved, SpoolPlace LivePlace, SpoolPlace SavedPlace, long LiveRevision, long SavedRevision);

    private sealed record Part(UInt128 Live, UInt128 Saved, Func<KeyVersions> Record);
}

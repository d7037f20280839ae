using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Walks;
using OrleansKv.Storage;
using OrleansKv.Storage.Log;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>
/// Reads the cells of a value: replicas tell what readers see of each, with a digest. Only those of which they hold different versions are
/// read themselves.
/// </summary>
/// <param name="reader">Reads from quorums.</param>
/// <param name="target">The value.</param>
/// <param name="maxBytes">The most bytes that it may have.</param>
/// <param name="pages">The cells to read, with their content.</param>
internal sealed class CellRead(QuorumReader reader, DataTarget target, int maxBytes, CellPages pages)
{
    /// <summary>
    /// So many cells are read like any other key, which also repairs what is out of date. More are read together: those are repaired by
    /// anti-entropy.
    /// </summary>
    private const int ReadsAtOnce = 32;

    /// <summary>So many names are sent at once to read cells in bulk.</summary>
    private const int MostNames = 4_096;

    private readonly Dictionary<string, ShownCell> _found = new(StringComparer.Ordinal);

    /// <summary>The paths of cells of which replicas hold different versions.</summary>
    private readonly SortedSet<string> _open = new(StringComparer.Ordinal);
    private readonly Dictionary<string, VersionSet> _sets = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, ReadOnlyMemory<byte>> _cells = new(StringComparer.Ordinal);

    /// <summary>
    /// Cells that are not there and would yet stay: versions of them stand beside each other that nothing has joined since, such as a
    /// removal and an add that was sent again late.
    /// </summary>
    public List<string> Leftovers { get; } = [];

    /// <summary>Reads only the first of a set's elements or a map's fields; null: all.</summary>
    public ItemPage? Page { get; init; }

    /// <summary>How long the cells live that were read.</summary>
    public Lifetime Lifetime { get; private set; } = Lifetime.OfNothing;

    /// <summary>The cells that are there, by their paths, with what readers see of it.</summary>
    /// <param name="written">What the request itself has just written, which is a part of the answer whomever it was written to.</param>
    /// <param name="isOnePage">Whether to read only the next page.</param>
    public async Task<(RequestError? Error, SortedDictionary<string, ReadOnlyMemory<byte>> Cells)> RunAsync(
        IReadOnlyDictionary<string, VersionSet>? written = null, bool isOnePage = false)
    {
        var bytes = 0L;
        while (!pages.IsLast)
        {
            var (error, page) = await pages.NextAsync();
            if (error is not null) return (error, _cells);
            foreach (var (cell, isSame, _, _) in page)
            {
                _found[cell.Path] = cell;
                if (!isSame) _open.Add(cell.Path);
                bytes += cell.Bytes;
                Page?.Add(cell.Path);
            }

            if (isOnePage || Page?.IsFull(bytes) == true) break;
            if (bytes > maxBytes) return (TooLarge, _cells);
        }

        foreach (var path in Page?.Cut(_found.Keys, pages.IsLast) ?? [])
        {
            _found.Remove(path);
            _open.Remove(path);
        }

        written ??= ImmutableDictionary<string, VersionSet>.Empty;
        Compare(written);
        OpenCounters();
        foreach (var (path, cell) in _found)
        {
            if (_open.Contains(path)) continue;
            if (!cell.Shown.IsEmpty) Show(path, cell.Shown, cell.Lifetime);
            else if (!RecordDigest.MayEnd(cell.Digest)) Leftovers.Add(path);
        }

        if (_open.Count == 0) return (null, _cells);
        if (await ReadOpenAsync(pages.Replicas!) is { } failure) return (failure, _cells);
        foreach (var (path, set) in written)
            if (_sets.TryGetValue(path, out var read)) _sets[path] = VersionSets.Sync(read, set);
        return (ShowOpen(), _cells);
    }

    private RequestError TooLarge => new(
        KvErrorCode.ValueTooLarge,
        Page is null
            ? $"The value has more than {maxBytes} bytes, which is the most that is read at once. Read it in pages, with limit."
            : $"The field '{Page.First}' has more than {maxBytes} bytes. Read its own pages, with field, and pass it with after.");

    /// <summary>Finds out which cells the replicas know otherwise than the request has written them.</summary>
    private void Compare(IReadOnlyDictionary<string, VersionSet> written)
    {
        if (written.Count == 0) return;
        var range = target.RangeIn(reader.Peers.Replicas.Ring);
        foreach (var (path, set) in written)
        {
            var digest = RecordCodec.DigestOf(range, target.CellAt(path), set);
            if (_found.TryGetValue(path, out var cell) ? cell.Digest != digest : CellExpiry.EndOf(set) > pages.At) _open.Add(path);
        }
    }

    /// <summary>What the first cell of a counter knows decides what the others come to.</summary>
    private void OpenCounters()
    {
        var counters = _open.Where(static path => CellNames.TypeOf(NameOf(path)) == DataType.Counter).ToList();
        if (counters.Count == 0) return;
        var shares = _found.Keys.Where(static path => CellNames.IsShare(NameOf(path))).ToLookup(FirstOf, StringComparer.Ordinal);
        foreach (var path in counters)
        {
            if (CellNames.IsShare(NameOf(path))) _open.Add(FirstOf(path));
            else _open.UnionWith(shares[path]);
        }
    }

    private async Task<RequestError?> ReadOpenAsync(RangeReplicas replicas)
    {
        // What a replica cannot read, others may have.
        var alone = _open
            .Where(path => _open.Count <= ReadsAtOnce || (_found.TryGetValue(path, out var cell) && cell.Digest == 0)).ToList();
        foreach (var some in alone.Chunk(ReadsAtOnce))
        {
            var step = target.ForNextStep(reader.Peers);
            var reads = await Task.WhenAll(some.Select(path => reader.ReadAsync(step with { Key = target.CellAt(path) })));
            if (Array.FindIndex(reads, static read => read.Error is { IsLost: true }) is >= 0 and var lost) return Damaged(some[lost]);
            if (reads.FirstOrDefault(static read => read.Error is not null).Error is { } error) return error;
            for (var i = 0; i < some.Length; i++) _sets[some[i]] = reads[i].Set!;
        }

        var held = new Dictionary<string, VersionSet>(StringComparer.Ordinal);
        var rest = _open.Except(alone).ToDictionary(path => target.CellAt(path).Key, StringComparer.Ordinal);
        ImmutableArray<string> names = [.. rest.Keys];
        for (var read = 0; read < names.Length;)
        {
            var some = names.Slice(read, Math.Min(MostNames, names.Length - read));
            var more = await replicas.ReadAsync(CellNames.BucketOf(target.Key.Bucket), some, isOne: false, withValues: true, held);
            if (more is null) return replicas.Failure("A replica did not say in time what it holds.");
            read += more.Value;
        }

        foreach (var (name, path) in rest) _sets[path] = held.GetValueOrDefault(name, VersionSet.Empty);
        return null;
    }

    private RequestError? ShowOpen()
    {
        var firsts = new Dictionary<string, CounterIds>(StringComparer.Ordinal);
        foreach (var (path, set) in _sets)
        {
            var name = NameOf(path);
            CounterIds? first = null;
            try
            {
                if (CellNames.IsShare(name) && !firsts.TryGetValue(FirstOf(path), out first))
                {
                    first = new CounterIds(Cells.ReadCounter(_sets.GetValueOrDefault(FirstOf(path), VersionSet.Empty)));
                    firsts.Add(FirstOf(path), first);
                }

                if (Cells.Shown(name, set, first, pages.At) is ({ IsEmpty: false } shown, var lifetime)) Show(path, shown, lifetime);
            }
            catch (InvalidDataException)
            {
                return Damaged(path);
            }
        }

        return null;
    }

    private void Show(string path, ReadOnlyMemory<byte> shown, Lifetime lifetime) =>
        (_cells[path], Lifetime) = (shown, Lifetime.With(lifetime));

    public static RequestError Damaged(string path)
    {
        var parts = path.Split(CellNames.End);
        var names = CellNames.TypeOf(NameOf(path)) == DataType.Set ? parts : parts[..^1];
        var place = string.Join('.', names.Select(static part => part[1..]));
        return new RequestError(
            KvErrorCode.ValueDamaged,
            names.Length == 0
                ? "The value is damaged on all replicas. Delete it, or restore it from a backup."
                : $"The part '{place}' of the value is damaged on all replicas. Remove it, or delete the value.");
    }

    /// <summary>The path of the first cell of the counter that a share belongs to.</summary>
    private static string FirstOf(string share) => share[..^2];

    /// <summary>A name by which the kind of a cell is told.</summary>
    private static string NameOf(string path) => CellNames.End + path;
}

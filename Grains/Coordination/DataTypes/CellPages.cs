using System.Runtime.InteropServices;
using OrleansKv.Coordination;
using OrleansKv.Listing;
using OrleansKv.Ring;
using OrleansKv.Storage;

namespace OrleansKv.DataTypes;

/// <summary>A cell that replicas have told of.</summary>
/// <param name="Cell">What one of them told; its path is the whole one.</param>
/// <param name="IsSame">Whether all who may know of the cell hold the same.</param>
/// <param name="IsAtHome">Whether a home replica has told of it.</param>
/// <param name="Copies">How many replicas have told of it, fallbacks too.</param>
internal readonly record struct FoundCell(ShownCell Cell, bool IsSame, bool IsAtHome, int Copies);

/// <summary>
/// Finds the cells of a value, some at a time in the order of their paths. A home replica tells of those that are there only: of what
/// was removed there may be far more. So one that not all of them tell of may have been removed.
/// </summary>
/// <param name="peers">The nodes to call.</param>
/// <param name="target">The value.</param>
/// <param name="prefix">What the paths begin with; empty: all of the value.</param>
/// <param name="withContent">Whether what readers see of the cells is wanted, and not only their digests.</param>
/// <param name="size">The most cells that a replica lists at once.</param>
internal sealed class CellPages(Peers peers, DataTarget target, string prefix, bool withContent, int size = int.MaxValue)
{
    private readonly string _cells = CellNames.PrefixOf(target.Key.Key) + prefix;
    private string? _after;

    /// <summary>The time by which cells expire, in Unix milliseconds. It is the same for all pages and replicas.</summary>
    public long At { get; init; } = peers.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Whether home replicas also tell of the cells that were removed or have expired.</summary>
    public bool WithEnded { get; init; }

    /// <summary>True when there are no more.</summary>
    public bool IsLast { get; private set; }

    /// <summary>Those who were asked last; null before.</summary>
    public RangeReplicas? Replicas { get; private set; }

    /// <summary>Has the next page begin behind a path. False if the pages so far have reached beyond it.</summary>
    public bool TrySkipPast(string path)
    {
        var name = CellNames.PrefixOf(target.Key.Key) + path;
        if (IsLast || string.CompareOrdinal(name, _after) < 0) return false;
        _after = name;
        return true;
    }

    /// <summary>The next ones.</summary>
    public async Task<(RequestError? Error, IEnumerable<FoundCell> Cells)> NextAsync() =>
        await AskAsync(isCount: false) is { } error ? (error, []) : (null, Join(Replicas!.Answers));

    /// <summary>Has the replicas count the next page of a set. If they differ, the count is null and that page is still the next.</summary>
    public async Task<(RequestError? Error, long? Count)> TryCountNextAsync()
    {
        if (await AskAsync(isCount: true) is { } error) return (error, null);
        // The indexes still have the elements that a running deletion covers.
        if (peers.Deletions.FindUnfinished(target.Key) is not null) return (null, null);
        var answers = Replicas!.Answers.Where(static answer => answer.IsHome || !answer.Names.Keys.IsEmpty).ToList();
        var first = answers[0].Names;
        var page = ShownCell.Unpack(first.Keys);
        if (page is [{ Digest: 0 }]
            || answers.Any(other => other.Names.IsLast != first.IsLast || !other.Names.Keys.SequenceEqual(first.Keys)))
            return (null, null);
        IsLast = first.IsLast;
        if (page is not [var counted]) return (null, 0);
        _after = _cells + counted.Path;
        var number = counted.Shown.Span;
        return (null, (long)CellBytes.Number(ref number));
    }

    private async Task<RequestError?> AskAsync(bool isCount)
    {
        for (var pause = QuorumRead.Retry.First; ; pause = QuorumRead.Retry.After(pause))
        {
            var range = KeySpace.RangeOf(target.Key.Bucket, target.Key.Key, peers.Replicas.Ring.KeyRanges);
            var replicas = Replicas = new RangeReplicas(peers, range, target.Bucket.N, target.R, target.IsSloppy, target.Deadline)
            {
                NeedsWitnesses = target.NeedsWitnesses,
            };
            var request = new HeldNamesRequest(
                CellNames.BucketOf(target.Key.Bucket), _cells, _after, size, replicas.RingVersion, OnlyThere: !WithEnded);
            await replicas.ListAsync(request with { At = At, IsCount = isCount }, withCells: withContent);
            var hasValue = _after is not null || replicas.Answers.Exists(static answer => answer.Names.Keys.Length > 0);
            var missed = replicas.Missed("Too few of the key's home replicas answered the read.", hasValue);
            if (missed is null || !await replicas.TryPauseForRetryAsync(pause)) return missed;
        }
    }

    private IEnumerable<FoundCell> Join(IReadOnlyList<ReplicaNames> answers)
    {
        var lists = answers.Select(answer => (answer.IsHome, answer.Names.IsLast, Cells: Read(answer.Names))).ToList();
        // Behind its last cell, an answer may lack some.
        var end = lists.Where(static list => !list.IsLast).Select(static list => list.Cells[^1].Path).Min(StringComparer.Ordinal);
        var found = new Dictionary<string, Known>(StringComparer.Ordinal);
        foreach (var (isHome, _, cells) in lists)
        {
            foreach (var cell in cells)
            {
                if (end is not null && string.CompareOrdinal(cell.Path, end) > 0) break;
                ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(found, cell.Path, out var isKnown);
                known = new Known(
                    isKnown && !IsBetter(cell, known.Cell) ? known.Cell : cell,
                    known.Homes + (isHome ? 1 : 0),
                    known.Copies + 1,
                    isKnown ? known.IsSame && known.Cell.IsSameAs(cell) : cell.Digest != 0);
            }
        }

        (IsLast, _after) = (end is null, _cells + end);
        var homes = lists.Count(static list => list.IsHome);
        // Digests do not tell which cells are deleted, so these are read.
        var isSwept = peers.Deletions.FindUnfinished(target.Key) is null;
        // What fallbacks alone know to have ended is nowhere. Without its content, it may be a cell that has yet to expire.
        return found.Values.Where(known => known.Homes > 0 || !withContent || !HasEnded(known.Cell)).Select(known => new FoundCell(
            known.Cell with { Path = prefix + known.Cell.Path }, isSwept && known.IsSame && known.Homes == homes, known.Homes > 0,
            known.Copies));
    }

    private List<ShownCell> Read(HeldNames names) => withContent
        ? ShownCell.Unpack(names.Keys)
        : [.. HeldName.Unpack(names.Keys.AsSpan()).Select(held => new ShownCell(held.Name[_cells.Length..], held.Digest, default))];

    /// <summary>That a replica cannot read a cell is to be known, and before one that has ended comes one that has not.</summary>
    private static bool IsBetter(ShownCell cell, ShownCell known) =>
        known.Digest != 0 && (cell.Digest == 0 || (HasEnded(known) && !HasEnded(cell)));

    private static bool HasEnded(ShownCell cell) => RecordDigest.MayEnd(cell.Digest) && cell.Shown.IsEmpty;

    private readonly record struct Known(ShownCell Cell, int Homes, int Copies, bool IsSame);
}

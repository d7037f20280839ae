using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Reads;
using OrleansKv.Coordination.Walks;
using OrleansKv.Listing;
using OrleansKv.Storage;

namespace OrleansKv.Coordination.DataTypes;

/// <summary>A cell that replicas have listed.</summary>
/// <param name="Cell">One of the copies, with its full path.</param>
/// <param name="IsSame">Whether every home replica that answered has listed it, and all copies are the same.</param>
/// <param name="IsAtHome">Whether a home replica has listed it.</param>
/// <param name="Copies">How many replicas have listed it, fallbacks too.</param>
internal readonly record struct FoundCell(ShownCell Cell, bool IsSame, bool IsAtHome, int Copies);

/// <summary>
/// Lists the cells of a value at a quorum, a page at a time in the order of their paths. Home replicas list only live cells, because
/// tombstones may far outnumber them. So a cell that some of them do not list may have been removed.
/// </summary>
/// <param name="peers">The nodes to call.</param>
/// <param name="target">The value.</param>
/// <param name="prefix">What the paths begin with; empty: all of the value.</param>
/// <param name="withContent">Whether what readers see of the cells is wanted, and not only their digests.</param>
/// <param name="size">The most cells that a replica lists at once.</param>
internal sealed class CellPages(Peers peers, DataTarget target, string prefix, bool withContent, int size = CellPages.UsualSize)
{
    /// <summary>A replica reads so many cells well within the time of a call.</summary>
    public const int UsualSize = 2_048;

    private static readonly PageMerge<ShownCell> Merge = new(static cell => cell.Path, static (a, b) => a.IsSameAs(b), IsBetter);

    private readonly string _cells = CellNames.PrefixOf(target.Key.Key) + prefix;
    private string? _after;

    /// <summary>The time by which cells expire, in Unix milliseconds. It is the same for all pages and replicas.</summary>
    public long At { get; init; } = peers.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Whether home replicas also list the cells that were removed or have expired.</summary>
    public bool WithEnded { get; init; }

    /// <summary>True when there are no more.</summary>
    public bool IsLast { get; private set; }

    /// <summary>The replicas of the last page; null before the first.</summary>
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
        var deadline = (Replicas is null ? target : target.ForNextStep(peers)).Deadline;
        for (var pause = QuorumRead.Retry.First; ; pause = QuorumRead.Retry.After(pause))
        {
            var range = target.RangeIn(peers.Replicas.Ring);
            var replicas = Replicas = new RangeReplicas(peers, range, target.Bucket.N, target.R, target.IsSloppy, deadline)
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

    private IEnumerable<FoundCell> Join(List<ReplicaNames> answers)
    {
        var pages = answers.ConvertAll(answer => new SortedPage<ShownCell>(Read(answer.Names), answer.Names.IsLast, answer.IsHome));
        var (cells, bound) = Merge.Of(pages);
        (IsLast, _after) = (bound is null, _cells + bound);
        var homes = answers.Count(static answer => answer.IsHome);
        // Digests do not tell which cells are deleted, so these are read.
        var isSwept = peers.Deletions.FindUnfinished(target.Key) is null;
        // A removed or expired cell that only fallbacks list is left out. Without its content, it may be one that has yet to expire.
        return cells.Values.Where(cell => cell.HomeCopies > 0 || !withContent || !HasEnded(cell.Copy)).Select(cell => new FoundCell(
            cell.Copy with { Path = prefix + cell.Copy.Path }, isSwept && cell.IsSame && cell.Copy.Digest != 0 && cell.HomeCopies == homes,
            cell.HomeCopies > 0, cell.Copies));
    }

    private List<ShownCell> Read(HeldNames names) => withContent
        ? ShownCell.Unpack(names.Keys)
        : [.. HeldName.Unpack(names.Keys.AsSpan()).Select(held => new ShownCell(held.Name[_cells.Length..], held.Digest, default))];

    /// <summary>A damaged copy (digest 0) wins, so that the reader learns of it. Next, a live copy wins over one that has ended.</summary>
    private static bool IsBetter(ShownCell cell, ShownCell known) =>
        known.Digest != 0 && (cell.Digest == 0 || (HasEnded(known) && !HasEnded(cell)));

    private static bool HasEnded(ShownCell cell) => RecordDigest.MayEnd(cell.Digest) && cell.Shown.IsEmpty;
}

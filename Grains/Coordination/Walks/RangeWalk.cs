// A quorum walk lists keys in the order (key range, name). RangeWalk moves through the ranges, RangeReplicas asks a quorum of one range's
// replicas for their sorted pages, and PageMerge merges those pages.
//
// Invariants:
// 1. The order is the same on every node, and no change of the ring alters it. A cursor is a position in that order and names no node,
//    so any node can continue a walk at any time.
// 2. A range's page rests on a quorum of its home replicas under one version of the ring. Fallbacks are asked before the home replicas,
//    so a key that is handed off in between is in one of the answers.
// 3. A merged page is complete only up to its bound: the lowest last name among the replicas that have more. Beyond the bound, a replica's
//    silence about a key means nothing, so no such key is returned.
// 4. The cursor passes a position only when every key up to it has been returned. A failure, a full page and the deadline all end the walk
//    before the first key that it has not returned, and pages that were read ahead of that key are discarded.
// 5. A walk reads at least one range, however late it is, so a caller that follows the cursor makes progress.
namespace OrleansKv.Coordination.Walks;

/// <summary>A position in a walk: after a name of a key range, or at the range's start if the name is null.</summary>
internal readonly record struct WalkCursor(int Range, string? After = null);

/// <summary>The next keys of one key range, in the order of their names.</summary>
/// <param name="Keys">The keys. If the error concerns one value alone, that value's key.</param>
/// <param name="UpTo">The last name that the page covers, which may be a tombstone's; null if it covers none.</param>
/// <param name="IsLast">True when the range has no more keys.</param>
/// <param name="Error">Why the range could not be listed; null when it was.</param>
internal sealed record RangePage<T>(List<T> Keys, string? UpTo, bool IsLast, RequestError? Error = null)
{
    public static RangePage<T> Empty => new([], null, IsLast: true);

    public static RangePage<T> Failed(RequestError error) => new([], null, IsLast: false, error);
}

/// <summary>Fills one page from consecutive key ranges, of which it reads several at once.</summary>
/// <param name="ranges">The number of key ranges. A cursor with this range is the end.</param>
/// <param name="read">Reads a range after a name, for at most so many keys. It may return more.</param>
/// <param name="nameOf">The name of a key, as a cursor has it.</param>
internal sealed class RangeWalk<T>(int ranges, Func<int, string?, int, Task<RangePage<T>>> read, Func<T, string> nameOf)
{
    /// <summary>How many ranges are read at once. The width begins at <c>First</c>, and doubles up to <c>Max</c>.</summary>
    public required (int First, int Max) Width { get; init; }

    /// <summary>Whether the width, once keys are found, is the number of ranges that will probably fill the page.</summary>
    public bool EstimatesWidth { get; init; }

    /// <summary>The size of a key's values. A page ends with the range in which they reach <see cref="RangeReplicas.MaxBytes"/>.</summary>
    public Func<T, long> BytesOf { get; init; } = static _ => 0;

    /// <summary>Finds the ranges that can be skipped. It is called once, when the walk has read <c>After</c> empty ranges.</summary>
    public (int After, Func<Task<Predicate<int>>> FindAsync)? EmptyRanges { get; init; }

    /// <summary>Returns at most <paramref name="limit"/> keys, the cursor after them, and the page that failed there, if one did.</summary>
    public async Task<(List<T> Keys, WalkCursor Next, RangePage<T>? Failed)> RunAsync(
        WalkCursor at, int limit, Func<bool> isLate, CancellationToken cancellationToken = default)
    {
        var (keys, bytes, finished, empty) = (new List<T>(), 0L, 0, 0);
        Predicate<int>? isSkipped = null;
        for (var width = Width.First; at.Range < ranges && keys.Count < limit; width = NextWidth(width))
        {
            cancellationToken.ThrowIfCancellationRequested();
            List<WalkCursor> starts = [at, .. RangesFrom(at.Range + 1).Take(width - 1)];
            var pages = await Task.WhenAll(starts.Select(start => read(start.Range, start.After, limit - keys.Count)));
            foreach (var (start, page) in starts.Zip(pages))
            {
                if (page.Error is not null) return (keys, start, page);
                var taken = Math.Min(page.Keys.Count, limit - keys.Count);
                keys.AddRange(page.Keys.Take(taken));
                if (taken < page.Keys.Count) return (keys, taken == 0 ? start : start with { After = nameOf(keys[^1]) }, null);
                if (!page.IsLast) return (keys, start with { After = page.UpTo ?? start.After }, null);
                (at, finished, bytes) = (new(start.Range + 1), finished + 1, bytes + page.Keys.Sum(BytesOf));
                if (page.UpTo is null) empty++;
                if (bytes >= RangeReplicas.MaxBytes) return (keys, at, null);
            }

            if (isLate()) break;
            if (isSkipped is null && EmptyRanges is { } search && empty >= search.After && at.Range < ranges && keys.Count < limit)
                isSkipped = await search.FindAsync();
            at = RangesFrom(at.Range).FirstOrDefault(new WalkCursor(ranges));
        }

        return (keys, at, null);

        IEnumerable<WalkCursor> RangesFrom(int first) => Enumerable.Range(first, ranges - first)
            .Where(range => isSkipped?.Invoke(range) != true).Select(static range => new WalkCursor(range));

        int NextWidth(int width)
        {
            var filled = Math.Max((double)keys.Count / limit, (double)bytes / RangeReplicas.MaxBytes);
            return (int)Math.Clamp(EstimatesWidth && filled > 0 ? (1 - filled) * finished / filled : 2 * width, 1, Width.Max);
        }
    }
}

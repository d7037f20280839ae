using System.Buffers;
using System.Globalization;

namespace OrleansKv.Primitives.Deletions;

/// <summary>
/// Each version of a counter holds all earlier increments. So a node that has missed a deletion would bring the old count back with one
/// increment. Nodes that know the deletion mark their versions with its cutoff, in the unused media type. Other versions are trimmed.
/// </summary>
internal static class DeletedCounts
{
    public static bool IsCounter(ObjectKey key) => CellNames.IsBucket(key.Bucket) && CellNames.TypeOf(key.Key) == DataType.Counter;

    /// <summary>The latest cutoff that a minter of the set knew; 0 for none.</summary>
    public static long MarkOf(ObjectKey key, VersionSet set) =>
        IsCounter(key) ? set.Siblings.Aggregate(0L, static (latest, version) => Math.Max(latest, MarkOf(version.Content))) : 0;

    public static ValueContent Mark(ObjectKey key, ValueContent content, long cutoff) => cutoff > 0 && IsCounter(key)
        ? ValueChecksum.Create(content.Value, cutoff.ToString(CultureInfo.InvariantCulture), content.ExpiresAt)
        : content;

    /// <summary>
    /// The content with only the increments that are known to be later than the cutoff; null if it stays as it is. Sums have no time, so
    /// they go. Every replica computes the same bytes, so the version keeps its dot.
    /// </summary>
    public static ValueContent? Trim(ObjectKey key, VersionedValue version, long cutoff)
    {
        var content = version.Content;
        if (!IsCounter(key) || MarkOf(content) >= cutoff || !ValueChecksum.Verify(content)) return null;
        var cell = CellOf(version);
        if (cell.Parts.All(part => part.UpTo == part.RemovedUpTo && !part.Entries.Any(IsDeleted))) return null;
        var parts = cell.Parts.Select(
            part => part with { UpTo = 0, Sum = 0, RemovedUpTo = 0, RemovedSum = 0, Entries = part.Entries.RemoveAll(IsDeleted) });
        return ContentOf(key, version, cell with { Parts = [.. parts.Where(static part => !part.Entries.IsEmpty)] });

        bool IsDeleted(CounterEntry entry) => entry.At <= cutoff / 1_000;
    }

    /// <summary>The content without what old actors have added of whom other versions know nothing; null if it stays as it is.</summary>
    public static ValueContent? WithoutForgotten(
        ObjectKey key, VersionedValue version, IEnumerable<VersionedValue> others, Func<Actor, bool> isOld)
    {
        if (!IsCounter(key) || !IsCell(version)) return null;
        var known = others.Where(IsCell).SelectMany(static other => CellOf(other).Parts).Select(static part => part.Actor).ToHashSet();
        var cell = CellOf(version);
        var parts = cell.Parts.RemoveAll(part => isOld(part.Actor) && !known.Contains(part.Actor));
        return parts.Length == cell.Parts.Length ? null : ContentOf(key, version, cell with { Parts = parts });

        static bool IsCell(VersionedValue version) => !version.Content.IsTombstone && ValueChecksum.Verify(version.Content);
    }

    private static CounterCell CellOf(VersionedValue version) =>
        Cells.ReadCounter(VersionSet.Empty with { Siblings = [version] }, isRemoval: true);

    private static ValueContent ContentOf(ObjectKey key, VersionedValue version, CounterCell left)
    {
        var (content, bytes) = (version.Content, new ArrayBufferWriter<byte>());
        var first = CellNames.IsShare(key.Key) ? CounterIds.None : null;
        // The deleted increments may have been the only ones without an expiry.
        var expiry = left.Write(bytes, first).IsThere
            ? content.ExpiresAt ?? left.LifetimeOf(first).ExpiresAt
            : version.Written.UnixMilliseconds;
        return ValueChecksum.Create([.. bytes.WrittenSpan], content.ContentType, expiry);
    }

    private static long MarkOf(ValueContent content) =>
        long.TryParse(content.ContentType, CultureInfo.InvariantCulture, out var cutoff) && ValueChecksum.Verify(content) ? cutoff : 0;
}

using OrleansKv.Listing;
using OrleansKv.Storage;

namespace OrleansKv.Coordination.Walks;

/// <summary>A key that replicas have listed.</summary>
/// <param name="Name">The key.</param>
/// <param name="HasValue">True when the digests alone prove a value: they are the same, and not those of a tombstone or an expiry.</param>
/// <param name="IsSame">True when all replicas that have the key hold the same.</param>
internal readonly record struct FoundName(string Name, bool HasValue, bool IsSame);

/// <summary>Merges pages of names and digests.</summary>
internal static class NameMerge
{
    private static readonly PageMerge<HeldName> Merge = new(static key => key.Name, static (one, other) => one.Digest == other.Digest);

    /// <summary>The first <paramref name="max"/> keys up to the bound, in order, and whether the range has no more.</summary>
    public static List<FoundName> Of(IEnumerable<HeldNames> answers, int max, out bool isLast, IComparer<string>? order = null)
    {
        var pages = answers.Select(static answer => new SortedPage<HeldName>(HeldName.Unpack(answer.Keys.AsSpan()), answer.IsLast));
        var (keys, bound) = Merge.Of([.. pages], order);
        isLast = bound is null && keys.Count <= max;
        return
        [
            .. keys.Values.OrderBy(static key => key.Copy.Name, order ?? StringComparer.Ordinal).Take(max)
                .Select(static key => new FoundName(key.Copy.Name, key.IsSame && !RecordDigest.MayEnd(key.Copy.Digest), key.IsSame)),
        ];
    }
}

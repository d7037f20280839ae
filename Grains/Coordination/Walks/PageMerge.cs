using System.Runtime.InteropServices;

namespace OrleansKv.Coordination.Walks;

/// <summary>One replica's keys in the order of their names. A page that is not the last has at least one key.</summary>
internal readonly record struct SortedPage<T>(IReadOnlyList<T> Keys, bool IsLast, bool IsHome = true);

/// <summary>A key of merged pages.</summary>
/// <param name="Copy">The preferred copy; of equally good ones, the first.</param>
/// <param name="IsSame">Whether all copies are the same.</param>
/// <param name="Copies">How many replicas have listed the key, fallbacks included.</param>
/// <param name="HomeCopies">How many home replicas have.</param>
internal readonly record struct MergedKey<T>(T Copy, bool IsSame, int Copies, int HomeCopies);

/// <summary>Merges replicas' pages of one kind of key. No I/O.</summary>
/// <param name="nameOf">The name of a key.</param>
/// <param name="areSame">Whether two copies of a key are the same.</param>
/// <param name="isBetter">Whether the first copy is preferred to the second.</param>
internal sealed class PageMerge<T>(Func<T, string> nameOf, Func<T, T, bool> areSame, Func<T, T, bool>? isBetter = null)
{
    /// <summary>The keys up to and including the bound, by name. The bound is null if no replica has more keys.</summary>
    /// <remarks><paramref name="order"/>: that of the pages; null for ordinal order.</remarks>
    public (Dictionary<string, MergedKey<T>> Keys, string? Bound) Of(List<SortedPage<T>> pages, IComparer<string>? order = null)
    {
        order ??= StringComparer.Ordinal;
        var bound = pages.Where(static page => !page.IsLast).Select(page => nameOf(page.Keys[^1])).Min(order);
        var merged = new Dictionary<string, MergedKey<T>>(StringComparer.Ordinal);
        foreach (var (keys, _, isHome) in pages)
        {
            for (var i = 0; i < keys.Count; i++)
            {
                var (copy, name) = (keys[i], nameOf(keys[i]));
                if (bound is not null && order.Compare(name, bound) > 0) break;
                ref var key = ref CollectionsMarshal.GetValueRefOrAddDefault(merged, name, out var isKnown);
                key = new(
                    !isKnown || isBetter?.Invoke(copy, key.Copy) == true ? copy : key.Copy,
                    !isKnown || (key.IsSame && areSame(key.Copy, copy)), key.Copies + 1, key.HomeCopies + (isHome ? 1 : 0));
            }
        }

        return (merged, bound);
    }
}

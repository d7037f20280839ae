using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Indexes;

/// <summary>Lists the keys of Merkle leaves from the index.</summary>
internal static class LeafListing
{
    /// <summary>A page ends early when it has passed so many keys of buckets that are not wanted.</summary>
    internal const int MaxPassed = 16_384;

    /// <summary>The keys of as many leaves, in their order, as have at most so many together, but of one at least.</summary>
    public static (int Leaves, ImmutableArray<KeyDigest> Keys) ListLeaves(
        this RangeScan scan, HashSet<string> buckets, ImmutableArray<int> leaves, int maxKeys)
    {
        var (keys, passed) = (ImmutableArray.CreateBuilder<KeyDigest>(), 0);
        var (current, keysBefore) = (0, 0);
        for (int first = 0, last = 0; first < leaves.Length && buckets.Count > 0; first = ++last)
        {
            // Neighboring leaves share one seek.
            while (last + 1 < leaves.Length && leaves[last + 1] == leaves[last] + 1) last++;
            foreach (var key in scan.ByHash(FirstHashOf(leaves[first]), unchecked(FirstHashOf(leaves[last] + 1) - 1)))
            {
                var held = key.Held;
                var at = first + RangeKeys.LeafOf(held.Key) - leaves[first];
                if (at > current) (current, keysBefore) = (at, keys.Count);
                if (buckets.Contains(key.Key.Bucket)) keys.Add(held);
                else passed++;
                if (current == 0 || (keys.Count <= maxKeys && passed <= MaxPassed)) continue;
                keys.Count = keysBefore;
                return Page(current);
            }
        }

        return Page(leaves.Length);

        (int, ImmutableArray<KeyDigest>) Page(int listed) => (keys.Count > maxKeys ? 1 : listed, keys.DrainToImmutable());
    }

    private static ulong FirstHashOf(int leaf) => (ulong)leaf << (64 - RangeKeys.LeafBits);
}

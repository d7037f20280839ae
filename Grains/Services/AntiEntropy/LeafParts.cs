using OrleansKv.Storage.Index;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>
/// One more level of the Merkle tree, below the leaves. A large partition puts thousands of keys into each leaf of its range, and one
/// difference would have them all listed. The level is computed from a leaf's keys when that leaf differs, so it takes no memory.
/// </summary>
/// <param name="leaves">The leaves of one list, in ascending order.</param>
internal sealed class LeafParts(ImmutableArray<int> leaves)
{
    private const int Bits = 6, PerLeaf = 1 << Bits;

    /// <summary>With fewer keys in a leaf, its sums would save less than they cost.</summary>
    private const int LeastKeys = 2 * PerLeaf;

    /// <summary>The default if the leaves are small.</summary>
    public ImmutableArray<ulong> SumsIfLarge(ImmutableArray<KeyDigest> keys) =>
        keys.Length < LeastKeys * leaves.Length ? default : [.. SumsOf(keys)];

    /// <summary>For each leaf, a bit for each part whose keys have the other replica's sum.</summary>
    public ImmutableArray<ulong> FindEqual(ImmutableArray<KeyDigest> keys, ImmutableArray<ulong> otherSums)
    {
        var equal = new ulong[leaves.Length];
        foreach (var (part, sum) in SumsOf(keys).Index())
            if (sum == otherSums[part]) equal[part / PerLeaf] |= 1UL << (part % PerLeaf);
        return [.. equal];
    }

    /// <summary>The keys that lie in these leaves, and in none of the equal parts.</summary>
    public IEnumerable<KeyDigest> Differing(ImmutableArray<KeyDigest> keys, ImmutableArray<ulong> equal) => keys.Where(key =>
        PartOf(key) is >= 0 and var part && (equal.IsDefaultOrEmpty || (equal[part / PerLeaf] & (1UL << (part % PerLeaf))) == 0));

    private ulong[] SumsOf(ImmutableArray<KeyDigest> keys)
    {
        var sums = new ulong[PerLeaf * leaves.Length];
        foreach (var key in keys) sums[PartOf(key)] += BucketTotals.TermOf(key.Key, key.Digest);
        return sums;
    }

    /// <summary>Negative for a key of another leaf.</summary>
    private int PartOf(KeyDigest key) =>
        (PerLeaf * leaves.BinarySearch(RangeKeys.LeafOf(key.Key))) + (int)((key.Key << RangeKeys.LeafBits) >> (64 - Bits));
}

using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Indexes;

/// <summary>
/// A Merkle tree over given leaves (DeCandia et al., "Dynamo", section 4.7), with levels of 1, 4, 64 and 1,024 nodes. All releases must
/// compute the same hashes.
/// </summary>
/// <param name="leafOf">The sum of each leaf; null for a tree without keys.</param>
internal sealed class MerkleLevels(Func<int, ulong>? leafOf)
{
    public const int Leaves = 1 << RangeKeys.LeafBits;

    /// <summary>The level of the leaves; the root's is 0.</summary>
    public const int LeafLevel = 3;

    private static readonly int[] Widths = [1, 4, 64, Leaves];

    /// <summary>The tree of a range's buckets with so many home replicas or more.</summary>
    public static MerkleLevels Of(RangeKeys keys, int sharedBy) => new(keys.Count == 0 ? null : leaf => keys.Leaf(sharedBy, leaf));

    /// <summary>0 where nothing is below.</summary>
    public ulong Hash(int level, int index)
    {
        if (leafOf is null) return 0;
        if (level == LeafLevel) return leafOf(index);
        var (hash, isEmpty, children) = (0UL, true, FanOut(level));
        for (var child = index * children; child < (index + 1) * children; child++)
        {
            var below = Hash(level + 1, child);
            isEmpty &= below == 0;
            hash = KeyHash.Mix(unchecked(hash + below + 1));
        }

        return isEmpty ? 0 : hash;
    }

    /// <summary>
    /// Compares nodes of a level with another replica's. Returns this tree's hashes of the children of those that differ or, at the
    /// level of the leaves, of the differing leaves themselves.
    /// </summary>
    public ImmutableArray<TreeHash> Compare(int level, ImmutableArray<TreeHash> others)
    {
        var differing = others.Where(other => other.Hash != Hash(level, other.Index)).Select(static other => other.Index);
        var below = level == LeafLevel ? level : level + 1;
        if (below > level) differing = differing.SelectMany(index => Enumerable.Range(index * FanOut(level), FanOut(level)));
        return [.. differing.Select(index => new TreeHash(index, Hash(below, index)))];
    }

    private static int FanOut(int level) => Widths[level + 1] / Widths[level];
}

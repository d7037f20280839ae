using OrleansKv.Storage.Index;

namespace OrleansKv.AntiEntropy;

/// <summary>
/// A Merkle tree over given leaves (DeCandia et al., "Dynamo", section 4.7), with levels of 1, 4, 64 and 1,024 nodes. All releases must
/// compute the same hashes.
/// </summary>
/// <param name="leafOf">The sum of each leaf; null for a tree without keys.</param>
internal sealed class MerkleLevels(Func<int, ulong>? leafOf)
{
    private static readonly int[] Widths = [1, 4, 64, MerkleTree.Leaves];

    /// <summary>The tree of a range's buckets with so many home replicas or more.</summary>
    public static MerkleLevels Of(RangeKeys keys, int sharedBy) => new(keys.Count == 0 ? null : leaf => keys.Leaf(sharedBy, leaf));

    /// <summary>0 where nothing is below.</summary>
    public ulong Hash(int level, int index)
    {
        if (leafOf is null) return 0;
        if (level == MerkleTree.LeafLevel) return leafOf(index);
        var (hash, isEmpty, children) = (0UL, true, FanOut(level));
        for (var child = index * children; child < (index + 1) * children; child++)
        {
            var below = Hash(level + 1, child);
            isEmpty &= below == 0;
            hash = KeyHash.Mix(unchecked(hash + below + 1));
        }

        return isEmpty ? 0 : hash;
    }

    /// <summary>See <see cref="MerkleTree.Compare"/>.</summary>
    public ImmutableArray<TreeHash> Compare(int level, ImmutableArray<TreeHash> others)
    {
        var differing = others.Where(other => other.Hash != Hash(level, other.Index)).Select(static other => other.Index);
        var below = level == MerkleTree.LeafLevel ? level : level + 1;
        if (below > level) differing = differing.SelectMany(index => Enumerable.Range(index * FanOut(level), FanOut(level)));
        return [.. differing.Select(index => new TreeHash(index, Hash(below, index)))];
    }

    private static int FanOut(int level) => Widths[level + 1] / Widths[level];
}

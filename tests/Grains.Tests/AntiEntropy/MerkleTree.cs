using System.Collections.Immutable;
using OrleansKv.Primitives;
using OrleansKv.Replicas;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage.Index;

namespace OrleansKv.AntiEntropy;

/// <summary>
/// A Merkle tree in memory, with the hashes that a replica computes from its index. A leaf's hash is a sum over its keys, so their order
/// does not matter. Buckets differ in N, so there is a tree for each number of home replicas, over the buckets that have so many or more.
/// Keys of a bucket whose N is not known yet are in none.
/// </summary>
internal sealed class MerkleTree
{
    /// <summary>The number of leaves.</summary>
    public const int Leaves = MerkleLevels.Leaves;

    /// <summary>The level of the leaves; the root's is 0.</summary>
    public const int LeafLevel = MerkleLevels.LeafLevel;

    private readonly Dictionary<ulong, Entry>?[] _leaves = new Dictionary<ulong, Entry>[Leaves];
    private readonly Dictionary<string, int> _counts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _replicas = new(StringComparer.Ordinal);

    /// <summary>The number of keys.</summary>
    public int Count => _counts.Values.Sum();

    /// <summary>The largest number of home replicas among the buckets that have keys here; 0 when none is known.</summary>
    public int WidestBucket => Buckets.Select(ReplicasOf).DefaultIfEmpty().Max();

    /// <summary>The buckets that have keys here.</summary>
    public IEnumerable<string> Buckets => _counts.Keys.Where(Holds);

    /// <summary>True for a bucket that has keys here.</summary>
    public bool Holds(string bucket) => _counts.GetValueOrDefault(bucket) > 0;

    /// <summary>The leaf that a key belongs to: the first bits of its hash.</summary>
    public static int LeafOf(ulong hash) => RangeKeys.LeafOf(hash);

    /// <summary>Sets the digest of a key's version set.</summary>
    public void Set(ObjectKey key, uint digest)
    {
        Remove(key);
        var hash = KeyHash.Of(key);
        (_leaves[LeafOf(hash)] ??= [])[hash] = new Entry(digest, key.Bucket);
        _counts[key.Bucket] = _counts.GetValueOrDefault(key.Bucket) + 1;
    }

    /// <summary>Removes a key; nothing happens when it is not there.</summary>
    public void Remove(ObjectKey key)
    {
        var hash = KeyHash.Of(key);
        if (_leaves[LeafOf(hash)]?.Remove(hash, out var entry) == true) _counts[entry.Bucket]--;
    }

    /// <summary>The digest of a key's version set; false when the key is not there.</summary>
    public bool TryFind(ulong hash, out uint digest)
    {
        Entry entry = default;
        var isThere = _leaves[LeafOf(hash)]?.TryGetValue(hash, out entry) == true;
        digest = entry.Digest;
        return isThere;
    }

    /// <summary>The number of home replicas by which a bucket's keys are counted; 0 when it is not known.</summary>
    public int ReplicasOf(string bucket) => _replicas.GetValueOrDefault(bucket);

    /// <summary>Takes note of how many home replicas buckets have.</summary>
    public void SetReplicas(IEnumerable<KeyValuePair<string, int>> replicas)
    {
        foreach (var (name, n) in replicas) _replicas[name] = n;
    }

    /// <summary>The hash of a node of the tree of buckets with so many home replicas or more; 0 where nothing is below.</summary>
    /// <remarks>Costs a walk over the keys below it.</remarks>
    public ulong Hash(int sharedBy, int level, int index) => LevelsOf(sharedBy).Hash(level, index);

    /// <summary>
    /// Compares nodes of a level with another replica's. Returns this tree's hashes of the children of those that differ or, at the
    /// level of the leaves, of the differing leaves themselves.
    /// </summary>
    public ImmutableArray<TreeHash> Compare(int sharedBy, int level, ImmutableArray<TreeHash> others) =>
        LevelsOf(sharedBy).Compare(level, others);

    /// <summary>The keys in leaves: of as many leaves, in their order, as have at most so many together, but of one at least.</summary>
    public (int Leaves, ImmutableArray<KeyDigest> Keys) List(int sharedBy, ImmutableArray<int> leaves, int maxKeys)
    {
        var (listed, keys) = (0, new List<KeyDigest>());
        for (; listed < leaves.Length; listed++)
        {
            var more = KeysOf(leaves[listed], sharedBy).ToList();
            if (listed > 0 && keys.Count + more.Count > maxKeys) break;
            keys.AddRange(more);
        }

        return (listed, [.. keys]);
    }

    private MerkleLevels LevelsOf(int sharedBy) => new(leaf =>
        KeysOf(leaf, Math.Max(1, sharedBy)).Aggregate(0UL, static (sum, key) => unchecked(sum + BucketTotals.TermOf(key.Key, key.Digest))));

    private IEnumerable<KeyDigest> KeysOf(int leaf, int leastN) => _leaves[leaf]
        ?.Where(each => ReplicasOf(each.Value.Bucket) >= leastN)
        .Select(static each => new KeyDigest(each.Key, each.Value.Digest)) ?? [];

    private readonly record struct Entry(uint Digest, string Bucket);
}

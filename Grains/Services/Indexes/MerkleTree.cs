using System.Runtime.InteropServices;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.AntiEntropy;

/// <summary>
/// What a replica holds, as hashes (Merkle trees in DeCandia et al., "Dynamo", section 4.7): levels of 1, 4, 64 and 1,024 nodes. A leaf's
/// hash is the sum of what stands for its keys, so that their order does not matter. Two nodes are home of the same range, but not of the
/// same keys where buckets differ in N: so there is a tree for each number of home replicas, over the keys of all buckets that have so many
/// or more, and two nodes compare the one that holds what both are home of. Keys of a bucket whose N is not known yet are in none.
/// </summary>
public sealed class MerkleTree
{
    /// <summary>The number of leaves.</summary>
    public const int Leaves = 1 << LeafBits;

    /// <summary>The level of the leaves; the root's is 0.</summary>
    public const int LeafLevel = 3;

    private const int LeafBits = 10;
    private const int LeavesPerPart = 16;
    private static readonly int[] Widths = [1, 4, 64, Leaves];

    /// <summary>The keys, in parts of neighboring leaves: an exchange lists a few leaves at a time.</summary>
    private readonly Dictionary<ulong, Entry>?[] _parts = new Dictionary<ulong, Entry>[Leaves / LeavesPerPart];
    private readonly List<Bucket> _buckets = [];
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);

    /// <summary>The sums of each leaf over the buckets with exactly so many home replicas. A write changes one of them.</summary>
    private readonly ulong[]?[] _leaves = new ulong[BucketRules.MaxN + 1][];

    /// <summary>The number of keys.</summary>
    public int Count { get; private set; }

    /// <summary>The largest number of home replicas among the buckets that have keys here; 0 when none is known.</summary>
    public int WidestBucket => _buckets.Where(static bucket => bucket.Keys > 0).Select(static bucket => bucket.Replicas).DefaultIfEmpty().Max();

    /// <summary>The buckets that have keys here.</summary>
    public IEnumerable<string> Buckets => _buckets.Where(static bucket => bucket.Keys > 0).Select(static bucket => bucket.Name);

    /// <summary>True for a bucket that has keys here.</summary>
    public bool Holds(string bucket) => _numbers.TryGetValue(bucket, out var number) && _buckets[number].Keys > 0;

    /// <summary>The leaf that a key belongs to: the first bits of its hash.</summary>
    public static int LeafOf(ulong hash) => (int)(hash >> (64 - LeafBits));

    /// <summary>Sets the digest of a key's version set.</summary>
    public void Set(ObjectKey key, uint digest)
    {
        var hash = KeyHash.Of(key);
        var part = PartOf(hash) ??= [];
        part.GrowGently();
        ref var entry = ref CollectionsMarshal.GetValueRefOrAddDefault(part, hash, out var isThere);
        if (isThere) Change(hash, entry, -1);
        entry = new Entry(digest, isThere && _buckets[entry.Bucket].Name == key.Bucket ? entry.Bucket : NumberOf(key.Bucket));
        Change(hash, entry, 1);
    }

    /// <summary>Removes a key; nothing happens when it is not there.</summary>
    public void Remove(ObjectKey key)
    {
        var hash = KeyHash.Of(key);
        if (PartOf(hash) is not { } part || !part.Remove(hash, out var entry)) return;
        Change(hash, entry, -1);
        part.ShrinkIfSparse();
    }

    /// <summary>The digest of a key's version set; false when the key is not there.</summary>
    public bool TryFind(ulong hash, out uint digest)
    {
        Entry entry = default;
        var isThere = PartOf(hash)?.TryGetValue(hash, out entry) == true;
        digest = entry.Digest;
        return isThere;
    }

    /// <summary>The hashes of keys of which another tree does not say the same.</summary>
    internal IEnumerable<ulong> DifferencesTo(MerkleTree other) => Entries()
        .Where(entry => !other.TryFind(entry.Key, out var digest) || digest != entry.Value.Digest).Select(static entry => entry.Key)
        .Concat(other.Entries().Select(static entry => entry.Key).Where(hash => !TryFind(hash, out _)));

    /// <summary>The number of home replicas by which a bucket's keys are counted; 0 when it is not known.</summary>
    public int ReplicasOf(string bucket) => _numbers.TryGetValue(bucket, out var number) ? _buckets[number].Replicas : 0;

    /// <summary>Takes note of how many home replicas buckets have. Costs a walk over all keys when one with keys has changed.</summary>
    public void SetReplicas(IEnumerable<KeyValuePair<string, int>> replicas)
    {
        var hasChanged = false;
        foreach (var (name, n) in replicas)
        {
            var bucket = _buckets[NumberOf(name)];
            hasChanged |= bucket.Keys > 0 && bucket.Replicas != n;
            bucket.Replicas = n;
        }

        if (!hasChanged) return;
        Array.Clear(_leaves);
        foreach (var (hash, entry) in Entries()) Add(hash, entry, 1);
    }

    /// <summary>The hash of a node of the tree of buckets with so many home replicas or more; 0 where nothing is below.</summary>
    public ulong Hash(int sharedBy, int level, int index)
    {
        if (Count == 0) return 0;
        var (hash, isEmpty) = (0UL, true);
        if (level == LeafLevel)
        {
            foreach (var leaves in _leaves.AsSpan(sharedBy)) hash = unchecked(hash + (leaves?[index] ?? 0));
            return hash;
        }

        foreach (var child in ChildrenOf(level, index))
        {
            var below = Hash(sharedBy, level + 1, child);
            isEmpty &= below == 0;
            hash = KeyHash.Mix(unchecked(hash + below + 1));
        }

        return isEmpty ? 0 : hash;
    }

    /// <summary>
    /// Compares nodes of a level with another replica's: returns this tree's hashes of the children of those that differ, or, at the level of the
    /// leaves, of the differing leaves themselves.
    /// </summary>
    public ImmutableArray<TreeHash> Compare(int sharedBy, int level, ImmutableArray<TreeHash> others)
    {
        var differing = others.Where(other => other.Hash != Hash(sharedBy, level, other.Index)).Select(static other => other.Index);
        var below = level == LeafLevel ? level : level + 1;
        if (below > level) differing = differing.SelectMany(index => ChildrenOf(level, index));
        return [.. differing.Select(index => new TreeHash(index, Hash(sharedBy, below, index)))];
    }

    /// <summary>The keys in leaves: of as many leaves, in their order, as have at most so many together, but of one at least.</summary>
    public (int Leaves, ImmutableArray<KeyDigest> Keys) List(int sharedBy, ImmutableArray<int> leaves, int maxKeys) =>
        List(sharedBy, BucketRules.MaxN, leaves, maxKeys);

    /// <summary>The keys of buckets of so many home replicas at most. Costs a walk over all keys when there are any.</summary>
    public ImmutableArray<KeyDigest> ListNarrow(int replicas) => ListNarrow(replicas, 0, int.MaxValue).Keys;

    /// <summary>One page of those keys, and the leaf at which the next page begins.</summary>
    internal (int NextLeaf, ImmutableArray<KeyDigest> Keys) ListNarrow(int replicas, int firstLeaf, int maxKeys)
    {
        if (CountNarrow(replicas) == 0) return (Leaves, []);
        var (listed, keys) = List(1, replicas, [.. Enumerable.Range(firstLeaf, Leaves - firstLeaf)], maxKeys);
        return (firstLeaf + listed, keys);
    }

    internal int CountNarrow(int replicas) => _buckets.Sum(bucket => bucket.Replicas > 0 && bucket.Replicas <= replicas ? bucket.Keys : 0);

    /// <summary>The XOR of what stands for a bucket's keys. Any change of one alters it.</summary>
    internal ulong ChecksumOf(string bucket) => _numbers.TryGetValue(bucket, out var number) ? _buckets[number].Checksum : 0;

    /// <summary>What stands for a key in sums.</summary>
    internal static ulong TermOf(ulong hash, uint digest) => KeyHash.Mix(hash ^ KeyHash.Mix(digest + 1UL));

    /// <summary>A bucket's keys in the order of their hashes, from a hash on. The tree may change between two parts.</summary>
    internal IEnumerable<List<KeyDigest>> ListParts(string bucket, ulong from)
    {
        if (!_numbers.TryGetValue(bucket, out var number)) yield break;
        for (var i = LeafOf(from) / LeavesPerPart; i < _parts.Length; i++)
        {
            if (_parts[i] is not { } part) continue;
            var keys = new List<KeyDigest>();
            foreach (var (hash, entry) in part)
                if (entry.Bucket == number && hash >= from) keys.Add(new KeyDigest(hash, entry.Digest));
            keys.Sort(static (left, right) => left.Key.CompareTo(right.Key));
            if (keys.Count > 0) yield return keys;
        }
    }

    private ref Dictionary<ulong, Entry>? PartOf(ulong hash) => ref _parts[LeafOf(hash) / LeavesPerPart];

    private IEnumerable<KeyValuePair<ulong, Entry>> Entries() => _parts.OfType<Dictionary<ulong, Entry>>().SelectMany(static part => part);

    private (int Leaves, ImmutableArray<KeyDigest> Keys) List(int leastN, int mostN, ImmutableArray<int> leaves, int maxKeys)
    {
        var byLeaf = new List<KeyDigest>?[LeavesPerPart];
        var (listed, part, keys) = (0, -1, ImmutableArray.CreateBuilder<KeyDigest>());
        foreach (var leaf in leaves)
        {
            if (leaf / LeavesPerPart != part)
            {
                part = leaf / LeavesPerPart;
                foreach (var each in byLeaf) each?.Clear();
                foreach (var (hash, entry) in _parts[part] ?? [])
                    if (_buckets[entry.Bucket].Replicas is var n && n >= leastN && n <= mostN)
                        (byLeaf[LeafOf(hash) % LeavesPerPart] ??= []).Add(new KeyDigest(hash, entry.Digest));
            }

            ReadOnlySpan<KeyDigest> more = CollectionsMarshal.AsSpan(byLeaf[leaf % LeavesPerPart]);
            if (listed > 0 && keys.Count + more.Length > maxKeys) break;
            keys.AddRange(more);
            listed++;
        }

        return (listed, keys.ToImmutable());
    }

    private static IEnumerable<int> ChildrenOf(int level, int index)
    {
        var children = Widths[level + 1] / Widths[level];
        return Enumerable.Range(index * children, children);
    }

    private int NumberOf(string bucket)
    {
        if (_numbers.TryGetValue(bucket, out var number)) return number;
        _numbers.Add(bucket, number = _buckets.Count);
        _buckets.Add(new Bucket(bucket));
        return number;
    }

    private void Change(ulong hash, Entry entry, int keys)
    {
        _buckets[entry.Bucket].Keys += keys;
        _buckets[entry.Bucket].Checksum ^= TermOf(hash, entry.Digest);
        Count += keys;
        Add(hash, entry, keys);
    }

    /// <summary>Adds what stands for a key to the hashes of its leaf, or takes it away.</summary>
    private void Add(ulong hash, Entry entry, int sign)
    {
        if (_buckets[entry.Bucket].Replicas is not (> 0 and var replicas)) return;
        ref var leaf = ref (_leaves[replicas] ??= new ulong[Leaves])[LeafOf(hash)];
        leaf = unchecked(leaf + ((ulong)sign * TermOf(hash, entry.Digest)));
    }

    private readonly record struct Entry(uint Digest, int Bucket);

    private sealed class Bucket(string name)
    {
        public string Name => name;

        public int Replicas { get; set; }

        public int Keys { get; set; }

        public ulong Checksum { get; set; }
    }
}

using OrleansKv.Storage;

namespace OrleansKv.Services.Indexes;

/// <summary>
/// Some keys of a replica, as of the current turn. A lookup in the index is out of date when it returns, so commits update these until
/// they are disposed of. A key in flight may show its write already. Used in the replica's turns only.
/// </summary>
internal sealed class WatchedKeys(IEnumerable<ulong> hashes, List<WatchedKeys> watches) : IDisposable
{
    private readonly Dictionary<ulong, StoredKey?> _keys = [];

    public IReadOnlySet<ulong> Hashes { get; } = hashes.ToHashSet();

    /// <summary>Null if the replica lacks the key. The hash must be one of those watched.</summary>
    public StoredKey? Find(ulong hash) => _keys[hash];

    public bool Holds(KeyDigest key) => Find(key.Key)?.Digest == key.Digest;

    /// <summary>Takes a lookup's result, unless a commit has overtaken it.</summary>
    public void Load(ulong hash, StoredKey? found) => _keys.TryAdd(hash, found);

    public void Update(ulong hash, StoredKey? held)
    {
        if (Hashes.Contains(hash)) _keys[hash] = held;
    }

    public void Dispose() => watches.Remove(this);
}

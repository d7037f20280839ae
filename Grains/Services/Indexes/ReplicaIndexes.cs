using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Indexes;

/// <summary>A replica's view of the node's index. Used in the replica's turns only, but for <see cref="GetKeysAsync"/>.</summary>
internal sealed class ReplicaIndexes : ICommitObserver, IListingObserver, IHeldKeys
{
    /// <summary>More damaged keys are found by later reads.</summary>
    private const int MaxDamaged = 1_024;

    private readonly NodeIndex _node;
    private readonly int _range;
    private readonly ListedRange? _listed;
    private readonly bool _isFedByStore;
    private readonly List<WatchedKeys> _watches = [];
    private HashSet<ObjectKey> _damaged = [];
    private ICollection<ObjectKey> _beingWritten = [];
    private int _corrected;

    public ReplicaIndexes(NodeIndex node, int range, IRangeStore store) =>
        (_node, _range, _listed, _isFedByStore) = (node, range, node.Open(range, store, this), node.IsFedByStore);

    public RangeCompleteness? Completeness { get; init; }

    /// <summary>Whether the index may have keys that the store has lost. A store with its own index takes those out itself.</summary>
    public bool IsDoubtful { get; private set; }

    public void Doubt() => IsDoubtful = _listed is not null;

    /// <summary>The keys of which damage was found since they were last taken, and that were not written since.</summary>
    public IReadOnlyCollection<ObjectKey> TakeDamaged() => _damaged.Count == 0 ? [] : Interlocked.Exchange(ref _damaged, []);

    public void OnCommitted(in Commit commit)
    {
        if (commit is not { Key: var key, Set: var set, Digest: { } digest }) return;
        if (_damaged.Count > 0) _damaged.Remove(key);
        if (!_isFedByStore) _listed!.Follow(key, set, digest);
        UpdateWatches(key, set.IsNothing ? null : digest);
    }

    public void OnOutcomeUnknown() => Doubt();

    public void OnDamaged(ObjectKey key)
    {
        Doubt();
        if (_damaged.Count < MaxDamaged) _damaged.Add(key);
    }

    public void OnCorrected(ObjectKey key, uint? digest)
    {
        if (!_beingWritten.Contains(key)) _corrected++;
        UpdateWatches(key, digest);
    }

    /// <exception cref="RangeWithheldException">The range may hold reaped versions, so even its names are not shown.</exception>
    public ValueTask<RangeKeys> GetKeysAsync() => Completeness?.IsWithheld(_range) == true
        ? ValueTask.FromException<RangeKeys>(new RangeWithheldException())
        : GetWithheldKeysAsync();

    public ValueTask<RangeKeys> GetWithheldKeysAsync() => _listed?.GetAsync() ?? _node.GetAsync(_range);

    /// <summary>Looks keys up, so that a check of them and the action on it can share one turn.</summary>
    /// <exception cref="IOException">The store or its index cannot be read.</exception>
    public async ValueTask<WatchedKeys> WatchAsync(IEnumerable<ulong> hashes)
    {
        var watch = new WatchedKeys(hashes, _watches);
        if (watch.Hashes.Count == 0) return watch;
        _watches.Add(watch);
        try
        {
            var keys = await GetKeysAsync();
            var found = await keys.ScanAsync(scan => watch.Hashes.Order().Select(hash => (hash, scan.Find(hash))).ToList());
            foreach (var (hash, held) in found) watch.Load(hash, held is { } key ? new StoredKey(key.Key, key.Digest) : null);
            return watch;
        }
        catch
        {
            watch.Dispose();
            throw;
        }
    }

    public async ValueTask<ImmutableArray<KeyDigest>> PageAsync(string bucket, ulong from, int maxKeys)
    {
        var keys = await GetKeysAsync();
        if (!keys.Holds(bucket)) return [];
        return await keys.ScanAsync(scan => scan.ByHash([bucket], from, maxKeys).Select(static key => key.Held).ToImmutableArray());
    }

    public async ValueTask<List<ulong>> FindDifferingAsync(ImmutableArray<KeyDigest> keys)
    {
        if (keys.IsEmpty) return [];
        // Another replica's page mostly equals the own one, and one scan costs far less than a lookup for each key.
        var others = await (await GetKeysAsync()).ScanAsync(scan =>
        {
            var own = scan.Find(keys[0].Key) is { } first ? scan.ByHash([first.Key.Bucket], first.Hash, keys.Length) : [];
            return keys.Except(own.Select(static key => key.Held)).ToList();
        });
        using var held = await WatchAsync(others.Select(static key => key.Key));
        return [.. others.Where(key => !held.Holds(key)).Select(static key => key.Key)];
    }

    /// <exception cref="IOException">The store or its index cannot be read.</exception>
    public async ValueTask<int> CountAsync() => int.CreateSaturating((await GetWithheldKeysAsync()).Sum(static totals => totals.Keys));

    /// <summary>Checks the index against its totals, and a listed one against the store. Returns how many keys it corrected.</summary>
    /// <param name="beingWritten">The keys of writes that may be durable by now, and are not entered yet. They do not count.</param>
    /// <exception cref="IOException">The store cannot be read, or the index is damaged and will be rebuilt.</exception>
    public async ValueTask<int> VerifyAsync(ICollection<ObjectKey> beingWritten)
    {
        (IsDoubtful, _beingWritten) = (false, beingWritten);
        if (_listed is not null) await _listed.VerifyAsync();
        await (await GetKeysAsync()).VerifyAsync();
        return Interlocked.Exchange(ref _corrected, 0);
    }

    private void UpdateWatches(ObjectKey key, uint? digest)
    {
        if (_watches.Count == 0) return;
        var hash = KeyHash.Of(key);
        foreach (var watch in _watches) watch.Update(hash, digest is { } held ? new StoredKey(key, held) : null);
    }
}

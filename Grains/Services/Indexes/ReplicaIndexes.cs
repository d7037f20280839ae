using OrleansKv.AntiEntropy;
using OrleansKv.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Reaping;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Replicas;

/// <summary>
/// The indexes of a replica: its Merkle tree, the names and order of its keys, and the keys that end. Each is built from the store when
/// it is first needed, and then follows the commits. Used in the replica's turns only.
/// </summary>
internal sealed class ReplicaIndexes(IRangeStore store, TimeProvider time) : ICommitObserver, IHeldKeys
{
    /// <summary>A list of keys is gone through in pieces, so that requests to the replica do not wait for all of it.</summary>
    private const int KeysPerTurn = 4_096;

    /// <summary>A larger range is verified in several scans, so that the second tree stays below 4 MB.</summary>
    private const int KeysVerifiedAtOnce = 100_000;

    /// <summary>More damaged keys are found by later reads.</summary>
    private const int MaxDamaged = 1_024;

    /// <summary>The names of keys, and their order, are let go of so long after they were used.</summary>
    private static readonly TimeSpan NamesKept = TimeSpan.FromSeconds(30);

    /// <summary>An order of more keys is let go of sooner: a listing soon goes on in another range.</summary>
    private const int MaxOrderKept = 1_024;
    private static readonly TimeSpan LongOrderKept = TimeSpan.FromSeconds(5);

    /// <summary>Expired cells stay in the order this long: a read goes by its coordinator's clock, and may be on its way.</summary>
    private static readonly TimeSpan ExpiredKept = TimeSpan.FromSeconds(10);

    private MerkleTree? _tree;
    private readonly Dictionary<string, OrderedNames> _ordered = new(StringComparer.Ordinal);
    private ListedNames? _names;
    private long _namesUsed;
    private EndingKeys? _ending;
    private HashSet<ObjectKey> _damaged = [];

    /// <summary>What completed while the store's keys are being listed: the list has all of it, none or some.</summary>
    private Dictionary<ObjectKey, uint?>? _meanwhile;
    private Task _listing = Task.CompletedTask;

    /// <summary>Damage was found in the store since the tree was last made or verified: it may say of keys that they are there.</summary>
    public bool IsDoubtful { get; private set; }

    /// <summary>The keys of which damage was found since they were last taken, and that were not written since.</summary>
    public IReadOnlyCollection<ObjectKey> TakeDamaged() => _damaged.Count == 0 ? [] : Interlocked.Exchange(ref _damaged, []);

    public void OnCommitted(in Commit commit)
    {
        if (commit is not { Key: var key, Set: var set, Digest: { } digest }) return;
        uint? held = set.IsNothing ? null : digest;
        if (_damaged.Count > 0) _damaged.Remove(key);
        if (_meanwhile is not null) _meanwhile[key] = held;
        var before = _tree?.Count;
        if (_tree is not null) Change(_tree, key, held);
        if (_names is not null && held is not null) _names[KeyHash.Of(key)] = key;
        else _names?.Remove(KeyHash.Of(key));
        if (_ordered.Count > 0 && _ordered.TryGetValue(key.Bucket, out var order)) order.Note(key.Key, held, set);
        _ending?.Note(key, held, set, isNew: _tree?.Count > before);
    }

    public void OnDamaged(ObjectKey key)
    {
        IsDoubtful = true;
        if (_damaged.Count < MaxDamaged) _damaged.Add(key);
    }

    /// <summary>The tree as of now.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<MerkleTree> GetTreeAsync()
    {
        if (_names is not null && time.GetElapsedTime(_namesUsed) > NamesKept) _names = null;
        // That of cells is asked for with each operation on them.
        foreach (var (bucket, order) in _ordered)
            if (!CellNames.IsBucket(bucket) && time.GetElapsedTime(order.UsedAt) > (order.Count > MaxOrderKept ? LongOrderKept : NamesKept))
                _ordered.Remove(bucket);
        while (_tree is null) await ListAloneAsync(BuildAsync);
        return _tree;
    }

    /// <summary>
    /// The names of keys by their hashes: of all that were there when the names were listed and of all written since.
    /// The tree has hashes alone: names would be most of its memory where the store has none in memory.
    /// </summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<IKeyNames> GetNamesAsync()
    {
        if (store is IKeyNames names) return names;
        while (_names is null) await ListAloneAsync(NameAsync);
        _namesUsed = time.GetTimestamp();
        return _names;
    }

    /// <summary>
    /// Finds the name of a key among those from <see cref="GetNamesAsync"/>. Where the tree has a key and they do not, the store has dropped a
    /// record, which was damaged, since the tree was made: that is doubtful then.
    /// </summary>
    public bool TryName(IKeyNames names, ulong hash, out ObjectKey key)
    {
        var name = names.NameOf(hash);
        key = name.GetValueOrDefault();
        if (name is not null) return true;
        IsDoubtful |= _tree?.TryFind(hash, out _) == true;
        return false;
    }

    /// <summary>The keys of a bucket in the order of their names, as of now.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<OrderedNames> GetOrderAsync(string bucket)
    {
        OrderedNames? order;
        while (!_ordered.TryGetValue(bucket, out order)) await ListAloneAsync(() => OrderAsync(bucket));
        order.UsedAt = time.GetTimestamp();
        return order;
    }

    /// <summary>The order of the first keys with a prefix after a name. It costs a scan, but no memory for the other keys.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<OrderedNames> SelectAsync(string bucket, string prefix, string? after, int count)
    {
        var lastFirst = Comparer<string>.Create(static (left, right) => string.CompareOrdinal(right, left));
        var (selected, scanned) = (new PriorityQueue<uint, string>(lastFirst), 0);
        foreach (var (key, digest) in await store.ScanAsync())
        {
            if (++scanned % KeysPerTurn == 0) await Task.Yield();
            if (key.Bucket != bucket || !key.Key.StartsWith(prefix, StringComparison.Ordinal) || string.CompareOrdinal(key.Key, after) <= 0)
                continue;
            if (selected.Count < count) selected.Enqueue(digest, key.Key);
            else selected.EnqueueDequeue(digest, key.Key);
        }

        var order = new OrderedNames();
        foreach (var (digest, name) in selected.UnorderedItems) order.Note(name, digest);
        return order;
    }

    public async ValueTask<ImmutableArray<KeyDigest>> PageAsync(string bucket, ulong from, int maxKeys) =>
        [.. (await GetTreeAsync()).ListParts(bucket, from).SelectMany(static part => part).Take(maxKeys)];

    public async ValueTask<List<ulong>> FindDifferingAsync(ImmutableArray<KeyDigest> keys)
    {
        var tree = await GetTreeAsync();
        return [.. keys.Where(key => !tree.TryFind(key.Key, out var digest) || digest != key.Digest).Select(static key => key.Key)];
    }

    /// <summary>The order of a bucket of cells, in which it is known when those of one value expire.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<OrderedNames> GetCellsAsync(ObjectKey cell, Func<ObjectKey, ValueTask<VersionSet?>> read)
    {
        var order = await GetOrderAsync(cell.Bucket);
        await order.CompleteAsync(cell.Key, name => read(cell with { Key = name }));
        order.Present.Expire((time.GetUtcNow() - ExpiredKept).ToUnixTimeMilliseconds());
        return order;
    }

    /// <summary>Frees the order of a bucket, which takes more memory than the keys themselves. That of cells is always needed.</summary>
    public void DropOrder(string bucket)
    {
        if (!CellNames.IsBucket(bucket)) _ordered.Remove(bucket);
    }

    /// <summary>The keys that come to an end. Of those written before they were first asked for, it is not known when.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<EndingKeys> GetEndingKeysAsync()
    {
        while (_ending is null) await ListAloneAsync(FindEndingAsync);
        return _ending;
    }

    /// <summary>The names of those keys, at least.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<IKeyNames> GetEndingNamesAsync() => store as IKeyNames ?? await GetEndingKeysAsync();

    /// <summary>Holds the tree against the store, and makes it anew where keys differ; returns how many do.</summary>
    /// <param name="beingWritten">The keys of writes that may be durable by now, and are not noted yet: these do not count.</param>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<int> VerifyAsync(IEnumerable<ObjectKey> beingWritten)
    {
        await GetTreeAsync();
        var differing = -1;
        while (differing < 0) await ListAloneAsync(async () => differing = await VerifyAloneAsync(beingWritten));
        return differing;
    }

    private static void Change(MerkleTree tree, ObjectKey key, uint? digest)
    {
        if (digest is { } known) tree.Set(key, known);
        else tree.Remove(key);
    }

    private Task BuildAsync()
    {
        var tree = new MerkleTree();
        if (_tree is { } old)
        {
            // What is known of buckets outlives the tree. What followed the same writes as it does not.
            tree.SetReplicas(old.Buckets.Select(bucket => KeyValuePair.Create(bucket, old.ReplicasOf(bucket))).ToList());
            _ordered.Clear();
            _ending = null;
        }

        IsDoubtful = false;
        return ListAsync((key, digest) => Change(tree, key, digest), () => _tree = tree);
    }

    private Task NameAsync()
    {
        var names = new ListedNames();
        return ListAsync((key, _) => names[KeyHash.Of(key)] = key, () => (_names, _namesUsed) = (names, time.GetTimestamp()));
    }

    private Task OrderAsync(string bucket)
    {
        var order = new OrderedNames(CellNames.IsBucket(bucket)) { UsedAt = time.GetTimestamp() };
        return ListAsync(
            (key, digest) =>
            {
                if (key.Bucket == bucket) order.Note(key.Key, digest);
            },
            () => _ordered[bucket] = order);
    }

    private Task FindEndingAsync()
    {
        var ending = new EndingKeys(store as IKeyNames);
        return ListAsync((key, digest) => ending.Note(key, digest, null), () => _ending = ending);
    }

    private async Task<int> VerifyAloneAsync(IEnumerable<ObjectKey> beingWritten)
    {
        IsDoubtful = false;
        var (slices, differing) = (1 + ((ulong)_tree!.Count / KeysVerifiedAtOnce), 0);
        for (var slice = 0UL; slice < slices; slice++)
        {
            var stored = new MerkleTree();
            await ListAsync(
                (key, digest) => Change(stored, key, IsInSlice(KeyHash.Of(key)) ? digest : null),
                () => differing += stored.DifferencesTo(_tree).Where(IsInSlice).Except(beingWritten.Select(KeyHash.Of)).Count());

            bool IsInSlice(ulong hash) => hash % slices == slice;
        }

        if (differing > 0) await BuildAsync();
        return differing;
    }

    /// <summary>Lists when nobody else does; returns without having done so when somebody did.</summary>
    private async Task ListAloneAsync(Func<Task> list)
    {
        if (_listing.IsCompleted) await (_listing = list());
        else await Task.WhenAny(_listing);
    }

    /// <summary>
    /// Notes the digests of all keys of the store, then what completed in the meantime, null where a key is gone. From that turn on the
    /// notes are used.
    /// </summary>
    private async Task ListAsync(Action<ObjectKey, uint?> note, Action use)
    {
        var meanwhile = _meanwhile = [];
        try
        {
            var noted = 0;
            foreach (var (key, digest) in await store.ScanAsync())
            {
                note(key, digest);
                if (++noted % KeysPerTurn == 0) await Task.Yield();
            }

            foreach (var (key, digest) in meanwhile) note(key, digest);
            use();
        }
        finally
        {
            _meanwhile = null;
        }
    }

    private sealed class ListedNames : Dictionary<ulong, ObjectKey>, IKeyNames
    {
        public ObjectKey? NameOf(ulong hash) => TryGetValue(hash, out var key) ? key : null;
    }
}

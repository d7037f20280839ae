using OrleansKv.AntiEntropy;
using OrleansKv.Consensus;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

/// <summary>
/// The keys of a range that hold nothing but tombstones and values that expire. The digests tell which keys these are. When they end is
/// known of those written since, and of the others once they have been read. Used in the replica's turns only.
/// </summary>
/// <param name="names">The store's names. With a copy of each, deleting keys could take more memory than a full node has left.</param>
internal sealed class EndingKeys(IKeyNames? names = null) : IKeyNames
{
    private const long Unknown = long.MaxValue;

    /// <summary>Each scan starts from the first key, so one serves many pages.</summary>
    private const int HashesPerScan = 32_768;

    private readonly Dictionary<ulong, Ending> _keys = [];
    private readonly Dictionary<ulong, ObjectKey> _ownNames = [];
    private ushort _pass;

    /// <summary>Keys that wait for their end or have reached it.</summary>
    public int Count => _keys.Count;

    public ObjectKey? NameOf(ulong hash) => names is not null ? names.NameOf(hash) : _ownNames.TryGetValue(hash, out var key) ? key : null;

    /// <summary>Takes note of what the store holds of a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="digest">The digest of its version set; null when it holds nothing.</param>
    /// <param name="set">The version set, or null when it is not at hand.</param>
    /// <param name="isNew">Whether the store is known to have held nothing of the key before.</param>
    public void Note(ObjectKey key, uint? digest, VersionSet? set, bool isNew = false)
    {
        var hash = KeyHash.Of(key);
        if (digest is { } held && RecordDigest.MayEnd(held))
        {
            var (traits, end) = (set is null ? default : Ending.TraitsOf(key, set), set?.EndsAt()?.UtcTicks ?? Unknown);
            if (isNew || (_keys.TryGetValue(hash, out var old) && old.Is(EndingTraits.NeverShortened) && old.Ticks <= end))
                traits |= EndingTraits.NeverShortened;
            _keys.GrowGently();
            _keys[hash] = new Ending(held, traits, _pass, end);
            if (names is null) _ownNames[hash] = key;
        }
        else if (_keys.Remove(hash))
        {
            _ownNames.Remove(hash);
            _keys.ShrinkIfSparse();
            _ownNames.ShrinkIfSparse();
        }
    }

    /// <summary>When a record ends; null if it never does, or it takes a read to know.</summary>
    public (DateTimeOffset At, bool IsTombstone)? EndOf(KeyDigest held) =>
        _keys.TryGetValue(held.Key, out var ending) && ending.Digest == held.Digest && ending.Ticks < DateTimeOffset.MaxValue.UtcTicks
            ? (new DateTimeOffset(ending.Ticks, TimeSpan.Zero), ending.Is(EndingTraits.Tombstone))
            : null;

    /// <summary>Reads some of the keys whose end is not known. True if there may be more.</summary>
    /// <remarks><paramref name="read"/>: reads a key; null when it is damaged.</remarks>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<bool> ReadUnknownAsync(Func<ObjectKey, ValueTask<VersionSet?>> read, int maxKeys)
    {
        var unknown = List(static ending => ending.Ticks == Unknown, maxKeys);
        foreach (var (hash, key, ending) in unknown)
        {
            var set = await read(key);
            // Written, or gone, while it was read: that has been noted. What is damaged is repaired first.
            if (!_keys.TryGetValue(hash, out var now) || now != ending) continue;
            if (set?.MayEnd() == true) Note(key, ending.Digest, set);
            else _keys[hash] = ending with { Ticks = DateTimeOffset.MaxValue.UtcTicks };
        }

        return unknown.Count == maxKeys;
    }

    public int CountWhere(Func<Ending, bool> isWanted) => _keys.Values.Count(isWanted);

    public List<EndingKey> List(Func<Ending, bool> isWanted, int maxKeys) => _keys.Where(each => isWanted(each.Value))
        .Select(each => NameOf(each.Key) is { } key ? new EndingKey(each.Key, key, each.Value) : (EndingKey?)null)
        .OfType<EndingKey>().Take(maxKeys).ToList();

    /// <summary>Yields each wanted key once. Keys may change between two pages; those wait for the next pass. One pass at a time.</summary>
    public IEnumerable<List<EndingKey>> Pages(Func<Ending, bool> isWanted, int maxKeys)
    {
        _pass++;
        var hashes = new List<ulong>();
        do
        {
            hashes.Clear();
            hashes.AddRange(_keys.Where(each => IsNext(each.Value)).Select(static each => each.Key).Take(HashesPerScan));
            foreach (var some in hashes.Chunk(maxKeys))
            {
                List<EndingKey> page = [];
                foreach (var hash in some)
                {
                    if (!_keys.TryGetValue(hash, out var ending) || !IsNext(ending)) continue;
                    _keys[hash] = ending with { Pass = _pass };
                    if (NameOf(hash) is { } key) page.Add(new EndingKey(hash, key, ending));
                }

                yield return page;
            }
        }
        while (hashes.Count == HashesPerScan);

        bool IsNext(Ending ending) => ending.Pass != _pass && isWanted(ending);
    }

    /// <summary>Sets <see cref="Ending.ConfirmedAt"/>, unless the key has changed.</summary>
    public void SetConfirmed(KeyDigest key, TimeSpan at)
    {
        if (_keys.TryGetValue(key.Key, out var ending) && ending.Digest == key.Digest) _keys[key.Key] = ending with { ConfirmedAt = at };
    }
}

/// <summary>How and when a key ends.</summary>
/// <param name="Digest">The digest of its version set.</param>
/// <param name="Traits">How it ends.</param>
/// <param name="Pass">The last pass of <see cref="EndingKeys.Pages"/> that has dealt with it.</param>
/// <param name="Ticks">When it ends, in UTC.</param>
internal readonly record struct Ending(uint Digest, EndingTraits Traits, ushort Pass, long Ticks)
{
    public static readonly TimeSpan Unconfirmed = TimeSpan.MinValue;

    /// <summary>When all nodes agreed on it, by this node's monotonic clock.</summary>
    public TimeSpan ConfirmedAt { get; init; } = Unconfirmed;

    public bool Is(EndingTraits any) => (Traits & any) != 0;

    public static EndingTraits TraitsOf(ObjectKey key, VersionSet set)
    {
        var traits = set.Siblings.All(static each => each.Content.IsTombstone) ? EndingTraits.Tombstone : default;
        if (set.IsRegister())
        {
            var isDeleted = traits == EndingTraits.Tombstone && !RegisterRecords.IsExpiry(set.Siblings[0].Written);
            return traits | EndingTraits.Register | (isDeleted ? EndingTraits.Deleted : default);
        }

        // A removed cell is stored as a value that expires.
        if (set.Siblings.Any(static each => each.Content.IsTombstone)
            || (CellNames.IsBucket(key.Bucket) && !set.Siblings.All(static each => CellExpiry.IsIn(each.Content))))
            return traits | EndingTraits.Deleted;
        return set.Context.Vector.IsEmpty && set.Context.Dots.Length == set.Siblings.Length ? EndingTraits.ReplacedNothing : default;
    }
}

[Flags]
internal enum EndingTraits : byte
{
    /// <summary>It holds no value, not even an expired one.</summary>
    Tombstone = 1,

    /// <summary>A client has deleted it, so it gets the grace period.</summary>
    Deleted = 2,

    /// <summary>It is linearizable. The range's floor keeps late messages from bringing an older value back.</summary>
    Register = 4,

    /// <summary>Its context has only its own versions, so there is no older value that could come back.</summary>
    ReplacedNothing = 8,

    /// <summary>No earlier version on this replica would have lived longer. A restart forgets that.</summary>
    NeverShortened = 16,
}

internal readonly record struct EndingKey(ulong Hash, ObjectKey Name, Ending Ending)
{
    public KeyDigest Held => new(Hash, Ending.Digest);
}

using OrleansKv.AntiEntropy;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Reaping;

/// <summary>
/// The keys of a range that hold nothing but tombstones and values that expire, with when the last of these ends. The digests tell which keys these are; when
/// they end is known of those written since, and of the others when they have been read. Used from the turns of one activation only.
/// </summary>
/// <param name="names">The store's names. With a copy of each, deleting keys could take more memory than a full node has left.</param>
internal sealed class EndingKeys(IKeyNames? names = null)
{
    private const long Unknown = long.MaxValue;

    private readonly Dictionary<ulong, Ending> _keys = [];
    private readonly Dictionary<ulong, ObjectKey> _ownNames = [];

    /// <summary>Keys that wait for their end or have reached it.</summary>
    public int Count => _keys.Count;

    /// <summary>Takes note of what the store holds of a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="digest">The digest of its version set; null when it holds nothing.</param>
    /// <param name="set">The version set, or null when it is not at hand.</param>
    public void Note(ObjectKey key, uint? digest, VersionSet? set)
    {
        var hash = KeyHash.Of(key);
        if (digest is { } held && RecordDigest.MayEnd(held))
        {
            _keys.GrowGently();
            _keys[hash] = new Ending(held, IsTombstone(set), set?.EndsAt()?.UtcTicks ?? Unknown);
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
            ? (new DateTimeOffset(ending.Ticks, TimeSpan.Zero), ending.IsTombstone)
            : null;

    /// <summary>Some keys that ended before an instant. Reads those of which it is not known, as many as are asked for, and may so return fewer.</summary>
    /// <remarks><paramref name="read"/>: reads a key; null when it is damaged.</remarks>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<List<(ObjectKey Key, uint Digest)>> ListAsync(
        Func<ObjectKey, ValueTask<VersionSet?>> read, DateTimeOffset endedBefore, int maxKeys, Func<string, bool>? isHeld = null)
    {
        foreach (var (hash, key, ending) in Where(static ticks => ticks == Unknown).Take(maxKeys).ToList())
        {
            var set = await read(key);
            // Written, or gone, while it was read: that has been noted. What is damaged is repaired first.
            if (_keys.TryGetValue(hash, out var now) && now == ending)
                _keys[hash] = new Ending(ending.Digest, IsTombstone(set), (set?.EndsAt() ?? DateTimeOffset.MaxValue).UtcTicks);
        }

        var ended = Where(ticks => ticks < endedBefore.UtcTicks).Where(each => isHeld?.Invoke(each.Key.Bucket) != true);
        return [.. ended.Take(maxKeys).Select(static each => (each.Key, each.Ending.Digest))];
    }

    private static bool IsTombstone(VersionSet? set) => set?.Siblings.All(static sibling => sibling.Content.IsTombstone) == true;

    private IEnumerable<(ulong Hash, ObjectKey Key, Ending Ending)> Where(Func<long, bool> endsAt)
    {
        foreach (var (hash, ending) in _keys)
            if (endsAt(ending.Ticks) && (names is null ? _ownNames[hash] : names.NameOf(hash)) is { } key) yield return (hash, key, ending);
    }

    private readonly record struct Ending(uint Digest, bool IsTombstone, long Ticks);
}

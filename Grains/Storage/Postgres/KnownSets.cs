using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>
/// What is known of the records without asking the database: the sets used lately, and the damage found. Batches are applied outside of readers'
/// turns, so that there is a lock, which almost never finds anybody.
/// </summary>
internal sealed class KnownSets(long cacheBytes)
{
    private readonly Lock _lock = new();
    private readonly HashSet<(int Range, ObjectKey Key)> _damaged = [];

    /// <summary>How often keys were written, those of one hash counted together: what a read brings is of use only if its key was not written meanwhile.</summary>
    private readonly long[] _writes = new long[4096];
    private VersionSetCache _cache = new(cacheBytes);

    /// <summary>The set of a key, if it is in the cache.</summary>
    internal VersionSet? Find(int range, ObjectKey key)
    {
        lock (_lock) return _cache.Find(range, key);
    }

    /// <summary>A number that a write of the key changes; null when its record is known to be damaged.</summary>
    internal long? WritesOf(int range, ObjectKey key)
    {
        lock (_lock) return _damaged.Contains((range, key)) ? null : CountOf(range, key);
    }

    /// <summary>Keeps what was read of a key, unless it may have been written since.</summary>
    internal void Keep(int range, ObjectKey key, long writes, VersionSet set, int bytes)
    {
        lock (_lock)
        {
            if (CountOf(range, key) == writes) _cache.Put(range, key, set, bytes);
        }
    }

    /// <summary>Marks a key whose record was read and is damaged, and begins a new epoch because of it. False when it may have been written since, or is marked already.</summary>
    internal bool TryMarkDamaged(int range, ObjectKey key, long writes, DotEpochs epochs)
    {
        lock (_lock)
        {
            if (CountOf(range, key) != writes || !_damaged.Add((range, key))) return false;
            epochs.Renew(epochs.Actor);
            return true;
        }
    }

    /// <summary>Enters what a batch brought.</summary>
    internal void Apply(IReadOnlyList<PendingWrite> batch)
    {
        lock (_lock)
        {
            foreach (var write in batch)
            {
                if (write.Set is null) continue;
                CountOf(write.Range, write.Key)++;
                _damaged.Remove((write.Range, write.Key));
                _cache.Put(write.Range, write.Key, write.Set, write.Length);
            }
        }
    }

    /// <summary>Forgets everything: the database may hold something else.</summary>
    internal void Clear()
    {
        lock (_lock)
        {
            foreach (ref var count in _writes.AsSpan()) count++;
            _damaged.Clear();
            _cache = new VersionSetCache(cacheBytes);
        }
    }

    private ref long CountOf(int range, ObjectKey key) => ref _writes[(uint)HashCode.Combine(range, key) % _writes.Length];
}

using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;

namespace OrleansKv.Storage.Postgres;

/// <summary>One key range of a store in PostgreSQL.</summary>
internal sealed class PostgresRangeStore(int range, PostgresNodeStore store, int maxRecordBytes, ILogger logger)
    : IRangeStore, IListsEntries, IReadsListed
{
    internal const string Damaged = "The record is damaged; it is not served.";

    /// <summary>Later listings find further damaged keys, once these are repaired.</summary>
    private const int MaxUnlisted = 1_024;

    /// <summary>Reads under way, by the key and the number of its writes: who wants the same waits for the same query.</summary>
    private readonly Dictionary<(ObjectKey Key, long Writes), Task<(VersionSet? Set, int Bytes)>> _reads = [];
    private volatile List<ObjectKey> _unlisted = [];

    public IDotCounter Counter { get; } = new LogDotCounter(store.Epochs);

    public IReadOnlyCollection<ObjectKey> Unlisted => _unlisted;

    public ValueTask<VersionSet?> ReadAsync(ObjectKey key)
    {
        // What is kept may be older than what another process has written that has taken the store over.
        store.Writes.ThrowIfFailed();
        if (store.Known.Find(range, key) is { } cached) return cached.IsNothing ? default : new(cached);
        // What cannot be stored is not there.
        return RecordKey.Encode(key) is { } bytes ? LoadAsync(key, bytes) : default;
    }

    public ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set) =>
        store.Writes.AppendAsync(new PendingWrite(range, key, set, maxRecordBytes));

    public async ValueTask<IReadOnlyList<StoredKey>> ListAsync()
    {
        List<StoredKey> keys = [];
        await foreach (var page in ListEntriesAsync())
            keys.AddRange(page.Select(static entry => new StoredKey(entry.State.Key, entry.State.Digest)));
        return keys;
    }

    public async IAsyncEnumerable<List<PlacedKey>> ListEntriesAsync()
    {
        List<ObjectKey> unlisted = [];
        for (RecordReader.RowName? after = null; ;)
        {
            store.Writes.ThrowIfFailed();
            if (store.IsInDoubt) await store.Writes.AppendAsync(PendingWrite.Nothing());
            var (keys, damaged, next) = await store.AskAsync(() => store.Reader.ListAsync(range, after));
            if (store.IsInDoubt) continue;
            unlisted.AddRange(damaged.Take(MaxUnlisted - unlisted.Count));
            yield return keys;
            if ((after = next) is null) break;
        }

        _unlisted = unlisted;
    }

    public async ValueTask<VersionSet?[]> ReadListedAsync(List<PlacedKey> keys)
    {
        store.Writes.ThrowIfFailed();
        if (store.IsInDoubt) await store.Writes.AppendAsync(PendingWrite.Nothing());
        var sets = await store.AskAsync(() => store.Reader.ReadManyAsync(range, keys.ConvertAll(static each => each.State.Key)));
        return store.IsInDoubt ? new VersionSet?[keys.Count] : sets;
    }

    /// <summary>Asks the database, and once more when it may have forgotten something, or when what is damaged has been written since.</summary>
    private async ValueTask<VersionSet?> LoadAsync(ObjectKey key, byte[] keyBytes)
    {
        while (true)
        {
            if (store.IsInDoubt) await store.Writes.AppendAsync(PendingWrite.Nothing());
            var writes = store.Known.WritesOf(range, key) ?? throw new RecordDamagedException(Damaged);
            try
            {
                var (set, bytes) = await ReadOnceAsync(key, keyBytes, writes);
                if (store.IsInDoubt) continue;
                if (set is not null) store.Known.Keep(range, key, writes, set, bytes);
                return set;
            }
            catch (RecordDamagedException exception)
            {
                if (store.IsInDoubt || !store.Known.TryMarkDamaged(range, key, writes, store.Epochs)) continue;
                logger.PostgresRecordDamaged(store.Schema, range, store.Epochs.Actor.Epoch, exception);
                throw;
            }
        }
    }

    private Task<(VersionSet? Set, int Bytes)> ReadOnceAsync(ObjectKey key, byte[] keyBytes, long writes)
    {
        lock (_reads)
        {
            if (_reads.TryGetValue((key, writes), out var read)) return read;
            read = ReadAsync();
            if (!read.IsCompleted) _reads.Add((key, writes), read);
            return read;
        }

        async Task<(VersionSet? Set, int Bytes)> ReadAsync()
        {
            try
            {
                return await store.ReadRecordAsync(range, key, keyBytes);
            }
            finally
            {
                lock (_reads) _reads.Remove((key, writes));
            }
        }
    }
}

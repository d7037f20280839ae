using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

/// <summary>A store of one range that feeds its index as the PostgreSQL store does. A test can delay or break that index.</summary>
internal sealed class SteppedIndexStore : INodeStore, IRangeStore, IOrderedIndex
{
    private readonly MemoryRangeStore _records = new(0, new Actor("n", 1));
    private readonly MemoryIndex _rows = new();
    private readonly ListedIndex _listed;
    private TaskCompletionSource? _next;

    /// <summary>Without a buffer, so that all rows are in the engine.</summary>
    public SteppedIndexStore() => _listed = new ListedIndex(new KeyIndex(this, bufferBytes: 0));

    public Actor Actor => Counter.Actor;

    public bool MayHaveForgotten => false;

    public IDotCounter Counter => _records.Counter;

    /// <summary>Thrown by writes to the index, until it is cleared.</summary>
    public IOException? Fault { get; set; }

    public int RowsScanned { get; set; }

    ListedIndex? INodeStore.Listed => _listed;

    /// <summary>The next work on the index is done at once, but returns only when the test says so.</summary>
    public TaskCompletionSource DelayNext() => _next = new TaskCompletionSource();

    public ValueTask<IRangeStore> OpenRangeAsync(int range, CancellationToken cancellationToken) => new(this);

    public ValueTask<IReadOnlyList<int>> ListRangesAsync() => new([0]);

    public ValueTask<VersionSet?> ReadAsync(ObjectKey key) => _records.ReadAsync(key);

    public ValueTask<IReadOnlyList<StoredKey>> ListAsync() => _records.ListAsync();

    public async ValueTask<uint> WriteAsync(ObjectKey key, VersionSet set)
    {
        var digest = await _records.WriteAsync(key, set);
        await _listed.FollowAsync([(0, key, set.IsNothing ? null : ListedIndex.EntryOf(0, key, set))]);
        return digest;
    }

    public byte[]? Get(ReadOnlySpan<byte> key) => _rows.Get(key);

    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value) => _rows.TryGet(key, out value);

    public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false) =>
        new CountedCursor(this, _rows.Seek(from, end, isReverse));

    public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows) => _rows.Write(Fault is null ? rows : throw Fault);

    public void Flush() => _rows.Flush();

    public void Clear()
    {
        Fault = null;
        _rows.Clear();
    }

    public async ValueTask<T> RunAsync<T>(Func<T> work)
    {
        var (delay, result) = (Interlocked.Exchange(ref _next, null), work());
        if (delay is not null) await delay.Task;
        return result;
    }

    public void Dispose() => _rows.Dispose();

    private sealed class CountedCursor(SteppedIndexStore store, IRowCursor rows) : IRowCursor
    {
        public ReadOnlySpan<byte> Key => rows.Key;

        public ReadOnlySpan<byte> Value => rows.Value;

        public bool MoveNext() => rows.MoveNext() && ++store.RowsScanned > 0;

        public void Dispose() => rows.Dispose();
    }
}

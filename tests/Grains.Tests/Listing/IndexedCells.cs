using System.Collections.Immutable;
using OrleansKv.AntiEntropy;
using OrleansKv.Primitives.Crdts;
using OrleansKv.Replicas;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;
using OrleansKv.Storage.Log;

namespace OrleansKv.Listing;

/// <summary>A range's index without a store. It counts what is read of it.</summary>
internal sealed class IndexedCells : IHeldKeys
{
    public const string Bucket = "$data:b";

    // Without buffer and cache, so that the engine sees every read.
    public IndexedCells() => Keys = new KeyIndex(Engine, bufferBytes: 0)[0];

    public CountingIndex Engine { get; } = new(new MemoryIndex());

    public RangeKeys Keys { get; }

    /// <summary>Sets when keys end: 0 for a removed cell, and null for a reaped one.</summary>
    public void Set(long? end, params IEnumerable<string> names)
    {
        var digest = end == CellExpiry.Never ? 2u : 3u;
        Keys.Index.Change(() =>
        {
            foreach (var key in names.Select(static name => new ObjectKey(Bucket, name)))
                Keys.Set(key, end is { } at ? new PlacedKey(new(key, digest, default, at, at), new RecordPlace(1, 0, 1, digest)) : null);
        });
        (Engine.Hops, Engine.Steps) = (0, 0);
    }

    public ValueTask<RangeKeys> GetKeysAsync() => new(Keys);

    public ValueTask<ImmutableArray<KeyDigest>> PageAsync(string bucket, ulong from, int maxKeys) => throw new NotSupportedException();

    public ValueTask<List<ulong>> FindDifferingAsync(ImmutableArray<KeyDigest> keys) => throw new NotSupportedException();
}

internal sealed class CountingIndex(IOrderedIndex inner) : IOrderedIndex
{
    public int Hops { get; set; }

    public int Steps { get; set; }

    /// <summary>Work that may block waits for this.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    public byte[]? Get(ReadOnlySpan<byte> key) => inner.Get(key);

    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value) => inner.TryGet(key, out value);

    public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false) =>
        new Cursor(this, inner.Seek(from, end, isReverse));

    public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows) => inner.Write(rows);

    public void Flush() => inner.Flush();

    public void Clear() => inner.Clear();

    public void Dispose() => inner.Dispose();

    public async ValueTask<T> RunAsync<T>(Func<T> work)
    {
        Hops++;
        await Gate;
        return await inner.RunAsync(work);
    }

    private sealed class Cursor(CountingIndex owner, IRowCursor rows) : IRowCursor
    {
        public ReadOnlySpan<byte> Key => rows.Key;

        public ReadOnlySpan<byte> Value => rows.Value;

        public bool MoveNext()
        {
            owner.Steps++;
            return rows.MoveNext();
        }

        public void Dispose() => rows.Dispose();
    }
}

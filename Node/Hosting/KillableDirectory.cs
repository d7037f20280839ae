using OrleansKv.Storage.Files;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Node.Hosting;

/// <summary>A store's directory whose node can be killed within a process that lives on: from then on nothing reaches the disk, neither what was under way nor what the store writes when it is closed in order.</summary>
internal sealed class KillableDirectory(IStoreDirectory directory) : IStoreDirectory
{
    private volatile bool _isKilled;

    public string Name => directory.Name;

    /// <summary>Lets nothing change any more.</summary>
    public void Kill() => _isKilled = true;

    public ValueTask<IReadOnlyList<string>> ListAsync() => directory.ListAsync();

    public async ValueTask<IStoreFile> OpenAsync(string name) => new KillableFile(this, await directory.OpenAsync(name));

    public async ValueTask<IStoreFile> CreateAsync(string name, long length) => new KillableFile(this, await Alive().CreateAsync(name, length));

    public ValueTask RenameAsync(string name, string newName) => Alive().RenameAsync(name, newName);

    public ValueTask<uint> GetStampAsync(string name) => directory.GetStampAsync(name);

    public ValueTask DeleteAsync(string name) => Alive().DeleteAsync(name);

    public ValueTask SyncAsync() => Alive().SyncAsync();

    public ValueTask<IAsyncDisposable> LockAsync() => directory.LockAsync();

    public ValueTask RunAsync(Func<ValueTask> work) => directory.RunAsync(work);

    async ValueTask<IOrderedIndex> IStoreDirectory.OpenIndexAsync(ILogger logger)
    {
        var index = await Alive().OpenIndexAsync(logger);
        return index is MemoryIndex ? index : new KillableIndex(this, index);
    }

    ValueTask<(long Total, long Free)?> IStoreDirectory.GetSpaceAsync() => directory.GetSpaceAsync();

    ValueTask IStoreDirectory.CheckFilesAsync(bool all) => directory.CheckFilesAsync(all);

    private IStoreDirectory Alive() => Alive(directory);

    private T Alive<T>(T target) => _isKilled ? throw new IOException("The node was killed.") : target;

    private sealed class KillableIndex(KillableDirectory owner, IOrderedIndex index) : IOrderedIndex
    {
        public byte[]? Get(ReadOnlySpan<byte> key) => index.Get(key);

        public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value) => index.TryGet(key, out value);

        public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false) =>
            index.Seek(from, end, isReverse);

        public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows) => owner.Alive(index).Write(rows);

        public void Flush() => owner.Alive(index).Flush();

        public void Clear() => owner.Alive(index).Clear();

        public ValueTask<T> RunAsync<T>(Func<T> work) => index.RunAsync(work);

        public void Dispose() => index.Dispose();
    }

    private sealed class KillableFile(KillableDirectory owner, IStoreFile file) : IStoreFile
    {
        public long Length => file.Length;

        public bool TryRead(Memory<byte> buffer, long offset) => file.TryRead(buffer, offset);

        public ValueTask<int> ReadAsync(Memory<byte> buffer, long offset) => file.ReadAsync(buffer, offset);

        public ValueTask WriteAsync(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long offset) => Alive().WriteAsync(buffers, offset);

        public ValueTask SyncAsync() => Alive().SyncAsync();

        public ValueTask PrepareAsync(long offset, int length) => Alive().PrepareAsync(offset, length);

        public ValueTask TruncateAsync(long length) => Alive().TruncateAsync(length);

        public ValueTask ClearAsync(long offset) => Alive().ClearAsync(offset);

        public ValueTask DisposeAsync() => file.DisposeAsync();

        private IStoreFile Alive() => owner.Alive(file);
    }
}

using System.Collections.Concurrent;
using OrleansKv.Storage.Files;

namespace OrleansKv.Usage;

/// <summary>A directory in memory that has a size, and refuses files that do not fit.</summary>
internal sealed class SmallDisk(long total) : IStoreDirectory
{
    private readonly FakeDirectory _inner = new();
    private readonly ConcurrentDictionary<string, IStoreFile> _files = new();

    public string Name => "small";

    /// <summary>The free space to report, as if another program had taken the rest.</summary>
    public long? Reported { get; set; }

    public int Refusals { get; private set; }

    private long Free => total - _files.Values.Sum(static file => file.Length);

    public async ValueTask<IStoreFile> CreateAsync(string name, long length)
    {
        if (length <= Free) return _files[name] = await _inner.CreateAsync(name, length);
        Refusals++;
        throw new StoreFullException("full");
    }

    public ValueTask RenameAsync(string name, string newName)
    {
        if (_files.TryRemove(name, out var file)) _files[newName] = file;
        return _inner.RenameAsync(name, newName);
    }

    public ValueTask DeleteAsync(string name)
    {
        _files.TryRemove(name, out _);
        return _inner.DeleteAsync(name);
    }

    public ValueTask<IReadOnlyList<string>> ListAsync() => _inner.ListAsync();

    public ValueTask<IStoreFile> OpenAsync(string name) => _inner.OpenAsync(name);

    public ValueTask RunAsync(Func<ValueTask> work) => _inner.RunAsync(work);

    public ValueTask SyncAsync() => _inner.SyncAsync();

    public ValueTask<IAsyncDisposable> LockAsync() => _inner.LockAsync();

    ValueTask<(long Total, long Free)?> IStoreDirectory.GetSpaceAsync() => new((total, Reported ?? Free));
}

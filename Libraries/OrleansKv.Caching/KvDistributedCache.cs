using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>ASP.NET's distributed cache, with entries in an OrleansKv cluster.</summary>
internal sealed class KvDistributedCache(CacheEntries entries, TimeProvider time) : IBufferDistributedCache
{
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        // The array is the caller's to change: what the client has may be the node's own.
        await FindAsync(key, token) is { } value ? value.Bytes.ToArray() : null;

    public async ValueTask<bool> TryGetAsync(string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await FindAsync(key, token) is not { } value)
            return false;
        destination.Write(value.Bytes.Span);
        return true;
    }

    public async Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        await SetAsync(key, new ReadOnlySequence<byte>(value), options, token);
    }

    public async ValueTask SetAsync(
        string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(options);
        var life = EntryLife.Of(options, time.GetUtcNow());
        if (life.IsTooShort)
            await entries.RemoveAsync(key, token);
        else
            await entries.WriteAsync(key, value.IsSingleSegment ? value.First : value.ToArray(), life.ToPut(), token);
    }

    /// <summary>A read of the whole value: how long it is to live stands there.</summary>
    public Task RefreshAsync(string key, CancellationToken token = default) => FindAsync(key, token, isRefresh: true);

    public Task RemoveAsync(string key, CancellationToken token = default) => entries.RemoveAsync(key, token);

    public byte[]? Get(string key) => Wait(() => GetAsync(key));

    public bool TryGet(string key, IBufferWriter<byte> destination) => Wait(() => TryGetAsync(key, destination).AsTask());

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => Wait(() => SetAsync(key, value, options));

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        Wait(() => SetAsync(key, value, options).AsTask());

    public void Refresh(string key) => Wait(() => RefreshAsync(key));

    public void Remove(string key) => Wait(() => RemoveAsync(key));

    /// <summary>The value of a key, which lives on for having been used; null when there is none.</summary>
    private async Task<KvValue?> FindAsync(string key, CancellationToken token, bool isRefresh = false)
    {
        if (await entries.ReadAsync(key, token) is not { IsFound: true } read)
            return null;
        var value = CacheEntries.Latest(read);
        if (EntryLife.Of(value).Renewal(value, read.ReadAt) is not { } renewal)
            return value;
        if (renewal == TimeSpan.Zero)
            return null;
        await entries.RenewAsync(key, renewal, isRefresh, token);
        return value;
    }

    /// <summary>On a thread of its own: the caller's may be the one that the work would go on with.</summary>
    private static void Wait(Func<Task> work) => Task.Run(work).GetAwaiter().GetResult();

    private static T Wait<T>(Func<Task<T>> work) => Task.Run(work).GetAwaiter().GetResult();
}

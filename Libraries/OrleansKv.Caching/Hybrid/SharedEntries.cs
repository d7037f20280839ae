using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Runtime.ExceptionServices;
using Microsoft.Extensions.Caching.Distributed;
using OrleansKv.Client;

namespace OrleansKv.Caching.Hybrid;

/// <summary>
/// The cluster as <c>HybridCache</c> sees it. Tags are checked here, because <c>HybridCache</c> reads the time of a tag's removal only
/// once, and offers no way to refresh it.
/// </summary>
/// <remarks><paramref name="store"/> throws its failures. Calls wait for <paramref name="started"/>.</remarks>
internal sealed class SharedEntries(
    IDistributedCache store, LocalCopies copies, Task started, KvCacheOptions options, CacheFailures failures, TimeProvider time)
    : IDistributedCache
{
    private const int MaxOwed = 10_000;

    private static readonly DistributedCacheEntryOptions Brief = new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(1) };

    private readonly ConcurrentDictionary<string, Task> _writing = new(StringComparer.Ordinal);

    /// <summary>Invalidations that failed. Until they are made, the other servers keep their copies.</summary>
    private readonly ConcurrentDictionary<string, Write> _owed = new(StringComparer.Ordinal);

    private delegate Task Write(CancellationToken token);

    public Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        IsTag(key) ? Task.FromResult<byte[]?>(null) : ReadAsync(copies.Begin(key), token);

    public Task SetAsync(string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        Write set = end => store.SetAsync(key, value, options, end);
        if (IsTag(key)) return InvalidateAsync(key, set, token);
        // A late set could replace a newer value, whereas a late removal only costs a miss.
        return WriteAsync(key, set, copies.Current is { IsSet: true } ? Removal(key) : null, token);
    }

    public Task RemoveAsync(string key, CancellationToken token = default) => InvalidateAsync(key, Removal(key), token);

    /// <summary>Makes the invalidations that failed, until one fails again.</summary>
    public async Task CatchUpAsync(CancellationToken token)
    {
        foreach (var (key, write) in _owed)
        {
            try
            {
                await WriteInOrderAsync(key, write, token);
            }
            catch (Exception exception) when (exception is KvException or TimeoutException)
            {
                failures.Note("remove", exception);
                if (exception is not KvException { IsTransient: false }) return;
                _owed.TryRemove(new(key, write));
            }
        }
    }

    // HybridCache calls none of these.
    public byte[]? Get(string key) => throw new NotSupportedException();

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) => throw new NotSupportedException();

    public void Remove(string key) => throw new NotSupportedException();

    public void Refresh(string key) => throw new NotSupportedException();

    public Task RefreshAsync(string key, CancellationToken token = default) => throw new NotSupportedException();

    private static bool IsTag(string key) => key.StartsWith(LocalCopies.TagPrefix, StringComparison.Ordinal);

    private Write Removal(string key) => async end =>
    {
        // Deleting an absent key is no change, yet others may hold a copy that never reached the store.
        if (await store.GetAsync(key, end) is null) await store.SetAsync(key, [], Brief, end);
        await store.RemoveAsync(key, end);
    };

    private bool IsHidden(Exception exception) =>
        !options.ThrowOnFailure && exception is TimeoutException or KvException { Status: 408 or >= 500 };

    private async Task<byte[]?> ReadAsync(Copy copy, CancellationToken token)
    {
        await started.WaitAsync(token);
        await AwaitWriteAsync(_writing.GetValueOrDefault(copy.Key), token);
        copies.Bind(copy, copy.Key);
        try
        {
            if (_owed.ContainsKey(copy.Key) || await store.GetAsync(copy.Key, token) is not { Length: > 0 } entry) return null;
            var header = EntryHeader.Read(entry);
            var removals = header.Tags.Append(LocalCopies.Wildcard).Select(tag => RemovedAtAsync(copy, LocalCopies.TagPrefix + tag));
            return header.CreatedAt > (await Task.WhenAll(removals).WaitAsync(token)).Max() ? entry : null;
        }
        catch (Exception exception) when (exception is InvalidDataException || IsHidden(exception))
        {
            failures.Note("get", exception);
            return null;
        }
    }

    private Task<long> RemovedAtAsync(Copy copy, string key)
    {
        var tag = copies.Bind(copy, key);
        return tag.RemovedAt is { IsFaulted: false, IsCanceled: false } known ? known : tag.RemovedAt = ReadTimeAsync();

        async Task<long> ReadTimeAsync() =>
            await store.GetAsync(key) is { Length: sizeof(long) } ticks ? BinaryPrimitives.ReadInt64LittleEndian(ticks) : 0;
    }

    private async Task InvalidateAsync(string key, Write write, CancellationToken token)
    {
        try
        {
            await WriteAsync(key, write, write, token);
        }
        finally
        {
            // This server must not wait for the feed to tell it.
            copies.EvictKey(key);
        }
    }

    private async Task WriteAsync(string key, Write write, Write? later, CancellationToken token)
    {
        try
        {
            await WriteInOrderAsync(key, write, token);
        }
        catch (Exception exception)
        {
            if (later is not null && _owed.Count < MaxOwed) _owed[key] = later;
            if (!IsHidden(exception))
            {
                if (options.ThrowOnFailure && copies.Current is { IsSet: true } set) set.Failure = ExceptionDispatchInfo.Capture(exception);
                throw;
            }
            failures.Note("write", exception);
        }
    }

    private async Task WriteInOrderAsync(string key, Write write, CancellationToken token)
    {
        var (before, done) = (_writing.GetValueOrDefault(key), new TaskCompletionSource());
        _writing[key] = done.Task;
        try
        {
            await started.WaitAsync(token);
            await AwaitWriteAsync(before, token);
            var owed = _owed.GetValueOrDefault(key);
            await write(token);
            if (owed is not null) _owed.TryRemove(new(key, owed));
        }
        finally
        {
            _writing.TryRemove(new(key, done.Task));
            done.SetResult();
        }
    }

    /// <summary><c>HybridCache</c> fills a miss in the background. The next call for the key should not overtake that.</summary>
    private async Task AwaitWriteAsync(Task? write, CancellationToken token)
    {
        if (write is null) return;
        await write.WaitAsync(options.Timeout / 3, time, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        token.ThrowIfCancellationRequested();
    }
}

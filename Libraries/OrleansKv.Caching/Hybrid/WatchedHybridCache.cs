using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;

namespace OrleansKv.Caching.Hybrid;

/// <summary>Microsoft's <see cref="HybridCache"/> between a local and a shared cache that follow the change feed.</summary>
internal sealed class WatchedHybridCache : HybridCache, IDisposable
{
    private const int SecondsBetweenSweeps = 30;

    private readonly CancellationTokenSource _stop = new();
    private readonly LocalCopies _copies;
    private readonly HybridCache _inner;

    public WatchedHybridCache(IServiceProvider services, IKvClient client, KvCacheOptions options, Func<IServiceProvider, object> create)
    {
        var (time, logger) = (services.GetRequiredService<TimeProvider>(), services.GetRequiredService<ILogger<CacheEntries>>());
        var entries = new CacheEntries(client, options with { ThrowOnFailure = true }, logger, time, readsQuorum: true);
        _copies = new LocalCopies(services.GetRequiredService<IMemoryCache>(), new EntryNames(options.KeyPrefix));
        var watch = new CacheWatch(client, _copies, options, logger, time);
        // What is read before the first cursor is dropped again, so the first reads wait a moment for it.
        var started = Task.WhenAny(watch.Tried, Task.Delay(options.Timeout / 3, time, _stop.Token));
        var shared = new SharedEntries(new KvDistributedCache(entries, time), _copies, started, options, new(logger, time), time);
        _inner = (HybridCache)create(new Services(services, _copies, shared));

        // The loops must not keep the trace and the state of the request that happens to be first.
        using (ExecutionContext.SuppressFlow())
        {
            _ = Task.Run(() => watch.RunAsync(_stop.Token));
            _ = Task.Run(() => MaintainAsync(shared, time));
        }
    }

    public override ValueTask<T> GetOrCreateAsync<TState, T>(
        string key, TState state, Func<TState, CancellationToken, ValueTask<T>> factory, HybridCacheEntryOptions? options = null,
        IEnumerable<string>? tags = null, CancellationToken cancellationToken = default) => _inner.GetOrCreateAsync(
        key, (Copies: _copies, key, tags, state, factory),
        static (call, token) =>
        {
            if (call.key is not null) call.Copies.BeginOwn(call.key, call.tags);
            return call.factory(call.state, token);
        },
        options, tags, cancellationToken);

    public override async ValueTask SetAsync<T>(
        string key, T value, HybridCacheEntryOptions? options = null, IEnumerable<string>? tags = null,
        CancellationToken cancellationToken = default)
    {
        // A read in flight must not put the old value back.
        _copies.EvictKey(key);
        _copies.BeginOwn(key, tags, isSet: true);
        await _inner.SetAsync(key, value, options, tags, cancellationToken);
    }

    public override ValueTask RemoveAsync(string key, CancellationToken cancellationToken = default) =>
        _inner.RemoveAsync(key, cancellationToken);

    public override ValueTask RemoveByTagAsync(string tag, CancellationToken cancellationToken = default) =>
        _inner.RemoveByTagAsync(tag, cancellationToken);

    public void Dispose() => _stop.Cancel();

    private async Task MaintainAsync(SharedEntries shared, TimeProvider time)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        for (var seconds = 1L; await timer.WaitForNextTickAsync(_stop.Token); seconds++)
        {
            if (seconds % SecondsBetweenSweeps == 0) _copies.ForgetUnused();
            await shared.CatchUpAsync(_stop.Token);
        }
    }

    private sealed class Services(IServiceProvider all, IMemoryCache local, IDistributedCache shared) : IServiceProvider
    {
        public object? GetService(Type serviceType) =>
            serviceType == typeof(IMemoryCache) ? local
            : serviceType == typeof(IDistributedCache) ? shared
            : serviceType == typeof(IServiceProvider) ? this
            : all.GetService(serviceType);
    }
}

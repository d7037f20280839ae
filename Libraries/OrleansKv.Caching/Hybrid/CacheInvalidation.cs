using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;

namespace OrleansKv.Caching.Hybrid;

/// <summary>Puts Microsoft's <see cref="HybridCache"/> between a local and a shared cache that follow the change feed.</summary>
internal sealed class CacheInvalidation : IDisposable
{
    private const int SecondsBetweenSweeps = 30;

    private readonly CancellationTokenSource _stop = new();
    private readonly LocalCopies _copies;

    public CacheInvalidation(IServiceProvider services, IKvClient client, KvCacheOptions options, Func<IServiceProvider, object> create)
    {
        var (time, logger) = (services.GetRequiredService<TimeProvider>(), services.GetRequiredService<ILogger<CacheEntries>>());
        var entries = new CacheEntries(client, options with { ThrowOnFailure = true }, logger, time, readsQuorum: true);
        _copies = new LocalCopies(services.GetRequiredService<IMemoryCache>(), new EntryNames(options.KeyPrefix));
        var watch = new CacheWatch(client, _copies, options, logger, time);
        // What is read before the first cursor is dropped again, so the first reads wait a moment for it.
        var started = Task.WhenAny(watch.Tried, Task.Delay(options.Timeout / 3, time, _stop.Token));
        var shared = new SharedEntries(new KvDistributedCache(entries, time), _copies, started, options, new(logger, time), time);
        Cache = ContextOverload.Wrap((HybridCache)create(new Services(services, _copies, shared)), _copies);
        Check = new FeatureCheck("Cache invalidation", client, watch.CheckAsync);
        Prepared = watch.Prepared;

        // The loops must not keep the trace and the state of the request that happens to be first.
        using (ExecutionContext.SuppressFlow())
        {
            _ = Task.Run(() => watch.RunAsync(_stop.Token));
            _ = Task.Run(() => MaintainAsync(shared, time));
        }
    }

    public HybridCache Cache { get; }

    public FeatureCheck Check { get; }

    public Task Prepared { get; }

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

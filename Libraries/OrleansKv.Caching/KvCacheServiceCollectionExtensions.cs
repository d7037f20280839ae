using Microsoft.AspNetCore.OutputCaching;
using Microsoft.AspNetCore.Session;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using OrleansKv.Caching;
using OrleansKv.Caching.Hybrid;
using OrleansKv.Caching.Sessions;
using OrleansKv.Client;
using OrleansKv.Client.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Adds caches that keep their entries in an OrleansKv cluster. The application adds the client itself: with <c>AddOrleansKvHttp</c>, or with
/// <c>AddOrleansKv</c> of the package OrleansKv.Client.
/// </summary>
public static class KvCacheServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IDistributedCache"/>, which <c>HybridCache</c> and sessions use too. It takes the place of one that was added
    /// before. A failure of the cluster throws, and fails a request that needs its session.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Changes the default settings: <c>options => options with { ... }</c>; null: they stay.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public static IServiceCollection AddOrleansKvCache(
        this IServiceCollection services, Func<KvCacheOptions, KvCacheOptions>? configure = null)
    {
        Prepare(services, "", new KvCacheOptions(), configure);
        services.AddSingleton(static provider =>
            EntriesOf(provider, "").CreateCheck("The cache", deletes: true, provider.GetService<CacheInvalidation>()?.Prepared));
        AddSessionStore(services);
        return services.AddSingleton<IDistributedCache>(
            provider => new KvDistributedCache(EntriesOf(provider, ""), provider.GetRequiredService<TimeProvider>()));
    }

    /// <summary>
    /// Adds the store of ASP.NET's output caching, which the application adds itself with <c>AddOutputCache</c>. It takes the place of one
    /// that was added before.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Changes the default settings: <c>options => options with { ... }</c>; null: they stay.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public static IServiceCollection AddOrleansKvOutputCache(
        this IServiceCollection services, Func<KvCacheOptions, KvCacheOptions>? configure = null)
    {
        Prepare(services, KvCacheOptions.OutputCacheName, new() { Bucket = "output-cache", ThrowOnFailure = false }, configure);
        services.AddSingleton(
            static provider => EntriesOf(provider, KvCacheOptions.OutputCacheName).CreateCheck("The output cache", deletes: false));
        return services.AddSingleton<IOutputCacheStore>(
            provider => new KvOutputCacheStore(EntriesOf(provider, KvCacheOptions.OutputCacheName)));
    }

    /// <summary>
    /// Makes a set or removal in <c>HybridCache</c> evict the local copies on all servers. It switches on the change feed of the cache's
    /// bucket. Call it after <c>AddHybridCache</c>; the settings are those of <see cref="AddOrleansKvCache"/>.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <exception cref="InvalidOperationException"><c>AddHybridCache</c> has not been called.</exception>
    public static IServiceCollection AddOrleansKvCacheInvalidation(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.Any(static service => service.ServiceType == typeof(CacheInvalidation))) return services;
        if (services.LastOrDefault(static service => service.ServiceType == typeof(HybridCache) && !service.IsKeyedService)
            is not { ImplementationInstance: null } hybrid)
            throw new InvalidOperationException($"Call AddHybridCache() before {nameof(AddOrleansKvCacheInvalidation)}().");

        services.AddLogging().TryAddSingleton(TimeProvider.System);
        var create = hybrid.ImplementationFactory ?? (provider => ActivatorUtilities.CreateInstance(provider, hybrid.ImplementationType!));
        services.Remove(hybrid);
        services.AddSingleton(provider =>
        {
            var (client, options) = ClientOf(provider, "");
            return new CacheInvalidation(provider, client, options, create);
        });
        services.AddSingleton(static provider => provider.GetRequiredService<CacheInvalidation>().Check);
        return services.AddSingleton(static provider => provider.GetRequiredService<CacheInvalidation>().Cache);
    }

    /// <summary><c>AddSession</c> may come before or after, and adds its store only if there is none. An application's own stays.</summary>
    private static void AddSessionStore(IServiceCollection services)
    {
        var present = services.LastOrDefault(static service => service.ServiceType == typeof(ISessionStore) && !service.IsKeyedService);
        if (present is not null && present.ImplementationType != typeof(DistributedSessionStore)) return;
        services.AddHttpContextAccessor().AddTransient<ISessionStore>(static provider =>
            ActivatorUtilities.CreateInstance<CheckedSessionStore>(
                provider, ActivatorUtilities.CreateInstance<DistributedSessionStore>(provider)));
    }

    private static void Prepare(
        IServiceCollection services, string name, KvCacheOptions defaults, Func<KvCacheOptions, KvCacheOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        RecordOptions<KvCacheOptions>.SetDefaults(services, name, defaults);
        RecordOptions<KvCacheOptions>.Add(services, name, configure, static options => options.Validate());
        RecordOptions<KvCacheOptions>.Validate(services, name, static (_, options) => options.Validate());
        services.TryAddSingleton(TimeProvider.System);
        services.AddLogging();
        services.TryAddKeyedSingleton(name, (provider, _) => CreateEntries(provider, name));
    }

    private static CacheEntries EntriesOf(IServiceProvider provider, string name) => provider.GetRequiredKeyedService<CacheEntries>(name);

    private static CacheEntries CreateEntries(IServiceProvider provider, string name)
    {
        var (client, options) = ClientOf(provider, name);
        var logger = provider.GetRequiredService<ILogger<CacheEntries>>();
        RecordOptions<KvCacheOptions>.WarnOfUnnamed(provider, name, logger);
        BoundDurations.Warn(provider, (nameof(options.Timeout), options.Timeout));
        return new(client, options, logger, provider.GetRequiredService<TimeProvider>());
    }

    private static (IKvClient, KvCacheOptions) ClientOf(IServiceProvider provider, string name)
    {
        var options = RecordOptions<KvCacheOptions>.Get(provider, name) with { };
        options.Validate();
        return (provider.GetRequiredKeyedService<IKvClient>(options.Client is "" ? null : options.Client), options);
    }
}

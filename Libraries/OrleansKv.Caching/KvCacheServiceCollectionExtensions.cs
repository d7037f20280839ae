using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using OrleansKv.Caching;
using OrleansKv.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>
/// Adds caches that keep their entries in an OrleansKv cluster. The application adds the client itself: with <c>AddOrleansKvHttp</c>, or with
/// <c>AddOrleansKv</c> of the package OrleansKv.Client.
/// </summary>
public static class KvCacheServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IDistributedCache"/>, which <c>HybridCache</c> and sessions use too. It takes the place of one that was added
    /// before.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Changes the default settings: <c>options => options with { ... }</c>; null: they stay.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public static IServiceCollection AddOrleansKvCache(
        this IServiceCollection services, Func<KvCacheOptions, KvCacheOptions>? configure = null)
    {
        var options = Prepare(services, new KvCacheOptions(), configure);
        return services.AddSingleton<IDistributedCache>(
            provider => new KvDistributedCache(EntriesOf(provider, options), provider.GetRequiredService<TimeProvider>()));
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
        var options = Prepare(services, new KvCacheOptions { Bucket = "output-cache" }, configure);
        return services.AddSingleton<IOutputCacheStore>(provider => new KvOutputCacheStore(EntriesOf(provider, options)));
    }

    private static KvCacheOptions Prepare(
        IServiceCollection services, KvCacheOptions defaults, Func<KvCacheOptions, KvCacheOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        var options = configure?.Invoke(defaults) ?? defaults;
        options.Validate();
        services.TryAddSingleton(TimeProvider.System);
        services.AddLogging();
        return options;
    }

    private static CacheEntries EntriesOf(IServiceProvider provider, KvCacheOptions options) => new(
        provider.GetRequiredKeyedService<IKvClient>(options.Client),
        options,
        provider.GetRequiredService<ILogger<CacheEntries>>(),
        provider.GetRequiredService<TimeProvider>());
}

using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client.Hosting;

namespace OrleansKv.Client;

/// <summary>Adds the client over HTTP to an application.</summary>
public static class KvHttpServiceCollectionExtensions
{
    /// <summary>
    /// Adds <see cref="IKvClient"/>, one for the whole application. A second call changes the settings of the first.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="configure">Changes the settings: <c>options => options with { ... }</c>; null: they stay.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public static IServiceCollection AddOrleansKvHttp(this IServiceCollection services, Func<KvClientOptions, KvClientOptions>? configure = null) =>
        ClientRegistration.Add(services, null, configure, Create, replaces: false);

    /// <summary>
    /// Adds an <see cref="IKvClient"/> for another cluster, or with other settings, under a name: take it with
    /// <c>[FromKeyedServices("name")]</c>.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The client's name.</param>
    /// <param name="configure">Changes the settings, as without a name; null: they stay.</param>
    /// <exception cref="ArgumentException">The name is empty, or a setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public static IServiceCollection AddOrleansKvHttp(
        this IServiceCollection services, string name, Func<KvClientOptions, KvClientOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return ClientRegistration.Add(services, name, configure, Create, replaces: false);
    }

    private static KvHttpClient Create(IServiceProvider services, KvClientOptions options) =>
        new(options, services.GetService<ILogger<KvHttpClient>>(), services.GetService<TimeProvider>());
}

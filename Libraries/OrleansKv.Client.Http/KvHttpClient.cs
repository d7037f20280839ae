using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client.Hosting;
using OrleansKv.Client.Http;

namespace OrleansKv.Client;

/// <summary>
/// The client over HTTP. Most applications get it as <see cref="IKvClient"/> from <see cref="KvHttpServiceCollectionExtensions"/>.
/// </summary>
public sealed class KvHttpClient : KvClientBase
{
    /// <summary>Makes a client. Nothing is sent before the first request.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="logger">Where it logs; null: nowhere.</param>
    /// <param name="time">The clock; null: the system's.</param>
    /// <exception cref="ArgumentException">A setting is out of its bounds, or <see cref="KvClientOptions.Orleans"/> is set.</exception>
    public KvHttpClient(KvClientOptions options, ILogger<KvHttpClient>? logger = null, TimeProvider? time = null)
        : base(options, TransportOf(options), logger, time)
    {
    }

    private static HttpTransport TransportOf(KvClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        return options.Orleans is null
            ? new HttpTransport(options)
            : throw new ArgumentException(
                "KvClientOptions.Orleans is set, but this client uses HTTP alone: take AddOrleansKv or KvClient of the package OrleansKv.Client.",
                nameof(options));
    }
}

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

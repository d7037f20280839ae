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

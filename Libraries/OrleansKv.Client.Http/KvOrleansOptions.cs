using OrleansKv.Security;

namespace OrleansKv.Client;

/// <summary>How requests go through Orleans.</summary>
public sealed record KvOrleansOptions
{
    /// <summary>
    /// Each node's gateway as <c>host:port</c>, by its name. With these, requests go to a replica of their key. Without, they use the
    /// application's Orleans client. At most 1,024; default none.
    /// </summary>
    public IReadOnlyDictionary<string, string> Gateways { get; init; } = new Dictionary<string, string>();

    /// <summary>The nodes' cluster id, for <see cref="Gateways"/>. 1 to 255 characters; default <c>orleanskv</c>.</summary>
    public string ClusterId { get; init; } = "orleanskv";

    /// <summary>The nodes' service id, for <see cref="Gateways"/>. 1 to 255 characters; default <c>orleanskv</c>.</summary>
    public string ServiceId { get; init; } = "orleanskv";

    /// <summary>
    /// Mutual TLS for <see cref="Gateways"/>, as in <c>Kv:Tls</c>. The application's own Orleans client takes <c>UseKvTls</c> instead.
    /// </summary>
    public KvTlsOptions? Tls { get; init; }
}

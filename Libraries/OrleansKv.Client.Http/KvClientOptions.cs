using OrleansKv.Client.Hosting;
using OrleansKv.Security;

namespace OrleansKv.Client;

/// <summary>Settings of the client.</summary>
public sealed record KvClientOptions
{
    /// <summary>
    /// Base URLs of front doors, without query or credentials. If they are nodes, requests go to a replica of their key, else to each in
    /// turn. HTTP only. At most 1,024; default those of <see cref="NodeUrls"/>, else <c>http://127.0.0.1:8080</c>.
    /// </summary>
    public IReadOnlyList<Uri> Endpoints { get; init; } = [];

    /// <summary>
    /// Each node's base URL by its name. With these, requests go to a replica of their key. HTTP only. At most 1,024; default none.
    /// </summary>
    public IReadOnlyDictionary<string, Uri> NodeUrls { get; init; } = new Dictionary<string, Uri>();

    /// <summary>
    /// The URL of nodes missing from <see cref="NodeUrls"/>, such as <c>http://{node}.kv:8080</c>. Needs <see cref="Endpoints"/> or
    /// <see cref="NodeUrls"/> to read the ring. HTTP only.
    /// </summary>
    public string? NodeUrlTemplate { get; init; }

    /// <summary>
    /// The access key sent with each request. Keep it out of source code. 32 to 256 printable ASCII characters, no spaces; default none.
    /// </summary>
    public string? AccessKey { get; init; }

    /// <summary>Set it to send requests through Orleans instead of HTTP.</summary>
    public KvOrleansOptions? Orleans { get; init; }

    /// <summary>
    /// Total time of a call with its retries. A request's own timeout plus 1 s is granted once, even if longer. 10 ms to 1 hour; default 15
    /// s.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Time for one attempt. A request with its own timeout gets that plus 1 s. 10 ms to 1 hour; default 6 s.</summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(6);

    /// <summary>Time to connect over HTTP, without <see cref="CreateHttpHandler"/>. 10 ms to 5 min; default 2 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Retries of a request that is safe to repeat. Skipping an unreachable endpoint does not count. At least 0; default no limit but
    /// <see cref="Timeout"/>.
    /// </summary>
    public int MaxRetries { get; init; } = int.MaxValue;

    /// <summary>The first backoff. It doubles with each retry; jitter takes off up to half. 1 ms to 1 min; default 50 ms.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest backoff, unless the server asks for more. <see cref="RetryDelay"/> to 1 min; default 2 s.</summary>
    public TimeSpan MaxRetryDelay { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Requests of a batch that run at once. 1 to 1,024; default 16.</summary>
    public int BatchConcurrency { get; init; } = 16;

    /// <summary>
    /// How long the ring is cached. An answer that names a newer ring refreshes it, at most once a second. 100 ms to 1 hour; default 10 s.
    /// </summary>
    public TimeSpan RingRefresh { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long an unreachable node or endpoint is tried last. 0 to 10 min; default 5 s.</summary>
    public TimeSpan UnreachableFor { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The largest value that is sent. The cluster has its own limits. 1 byte to 64 MiB; default 1 MiB.</summary>
    public int MaxValueBytes { get; init; } = 1_048_576;

    /// <summary>
    /// A PEM file with the only root certificate to trust for HTTPS, read once. Not allowed with <see cref="CreateHttpHandler"/>. Default
    /// the machine's trust store.
    /// </summary>
    public string? AuthorityFile { get; init; }

    /// <summary>
    /// Makes the HTTP handler, for a proxy, certificates or credentials. It must not follow redirects: 300 is an answer. The client
    /// disposes of it. Default a plain handler.
    /// </summary>
    public Func<HttpMessageHandler>? CreateHttpHandler { get; init; }

    /// <summary>Checks every setting against its bounds.</summary>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public void Validate() => OptionsCheck.Check(this);

    /// <summary>The name alone: there is a secret among the settings.</summary>
    public override string ToString() => nameof(KvClientOptions);
}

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

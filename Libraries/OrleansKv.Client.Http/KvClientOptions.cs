using System.ComponentModel;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.ServiceDiscovery;
using OrleansKv.Client.Hosting;
using OrleansKv.Security;

namespace OrleansKv.Client;

/// <summary>Settings of the client.</summary>
public sealed record KvClientOptions
{
    /// <summary>
    /// Base URLs of front doors, without query or credentials, or service names such as <c>https+http://kv</c>. In configuration, a list or
    /// one value with commas. HTTP only. At most 1,024; default those of <see cref="NodeUrls"/>, else <c>http://127.0.0.1:8080</c>.
    /// </summary>
    [ConfigurationKeyName("EndpointList")] // Leaves the key "Endpoints" to EndpointsSection.
    public IReadOnlyList<Uri> Endpoints { get; set; } = [];

    /// <summary>For configuration binders, which would drop a single value or a malformed URL. Use <see cref="Endpoints"/>.</summary>
    [ConfigurationKeyName(nameof(Endpoints)), EditorBrowsable(EditorBrowsableState.Never), JsonIgnore]
    public IConfigurationSection? EndpointsSection
    {
        get => null;
        set => OptionsText.ReadEndpoints(this, value);
    }

    /// <summary>
    /// Learns the URLs that nodes advertise, and sends each request to a replica of its key. HTTP only, and ignored with
    /// <see cref="NodeUrls"/> or <see cref="NodeUrlTemplate"/>. Default false, but true in clients that the Aspire package or an Orleans
    /// provider adds.
    /// </summary>
    public bool? DiscoverNodes { get; set; }

    /// <summary>
    /// Each node's base URL by its name. With these, requests go to a replica of their key. HTTP only. At most 1,024; default none.
    /// </summary>
    public IReadOnlyDictionary<string, Uri> NodeUrls { get; set; } = new Dictionary<string, Uri>();

    /// <summary>
    /// The URL of nodes missing from <see cref="NodeUrls"/>, such as <c>http://{node}.kv:8080</c>. Needs <see cref="Endpoints"/> or
    /// <see cref="NodeUrls"/> to read the ring. HTTP only.
    /// </summary>
    public string? NodeUrlTemplate { get; set; }

    /// <summary>
    /// The access key sent with each request. Keep it out of source code. 32 to 256 printable ASCII characters, no spaces; default none.
    /// </summary>
    public string? AccessKey { get; set; }

    /// <summary>Set it to send requests through Orleans instead of HTTP.</summary>
    public KvOrleansOptions? Orleans { get; set; }

    /// <summary>
    /// Total time of a call with its retries. A request's own timeout plus 1 s is granted once, even if longer. 10 ms to 1 hour; default 15
    /// s.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>Time for one attempt. A request with its own timeout gets that plus 1 s. 10 ms to 1 hour; default 6 s.</summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(6);

    /// <summary>Time to connect over HTTP, without <see cref="CreateHttpHandler"/>. 10 ms to 5 min; default 2 s.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Retries of a request that is safe to repeat. Skipping an unreachable endpoint does not count. At least 0; default no limit but
    /// <see cref="Timeout"/>.
    /// </summary>
    public int MaxRetries { get; set; } = int.MaxValue;

    /// <summary>The first backoff. It doubles with each retry; jitter takes off up to half. 1 ms to 1 min; default 50 ms.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The longest backoff, unless the server asks for more. <see cref="RetryDelay"/> to 1 min; default 2 s.</summary>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Entries of a batch that run at once; more where they share requests. 1 to 1,024; default 16.</summary>
    public int BatchConcurrency { get; set; } = 16;

    /// <summary>
    /// How long the ring is cached. An answer that names a newer ring refreshes it, at most once a second. 100 ms to 1 hour; default 10 s.
    /// </summary>
    public TimeSpan RingRefresh { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How long an unreachable node or endpoint is tried last. 0 to 10 min; default 5 s.</summary>
    public TimeSpan UnreachableFor { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>The largest value that is sent. The cluster has its own limits. 1 byte to 64 MiB; default 1 MiB.</summary>
    public int MaxValueBytes { get; set; } = 1_048_576;

    /// <summary>
    /// A PEM file with the only root certificate to trust for HTTPS, read once. Not allowed with <see cref="CreateHttpHandler"/>. Default
    /// the machine's trust store.
    /// </summary>
    public string? AuthorityFile { get; set; }

    /// <summary>
    /// The URL of a proxy for all HTTP requests, such as <c>http://USER:PASSWORD@proxy:3128</c>. The proxy of the environment or the system
    /// is never used. Default none.
    /// </summary>
    public string? Proxy { get; set; }

    /// <summary>
    /// Makes a new HTTP handler, for certificates or credentials. It must not follow redirects: 300 is an answer. The client disposes of
    /// it. Default a plain handler.
    /// </summary>
    public Func<HttpMessageHandler>? CreateHttpHandler { get; set; }

    /// <summary>
    /// Sets the options that it names: a URL, or pairs such as <c>Endpoints=http://a:8080,http://b:8080;AccessKey=...</c>. Default none.
    /// </summary>
    public string? ConnectionString
    {
        get;
        set
        {
            NeedsAddress = true;
            // Binders write back what they have read, which must not undo later changes. The copy tells that from a new assignment.
            if (ReferenceEquals(value, field)) return;
            if (value is not null) OptionsText.ReadConnectionString(this, value);
            field = value is null ? null : new string(value);
        }
    }

    /// <summary>Text that could not be read. It is reported by validation, because binders wrap the exceptions of setters.</summary>
    internal string? Problem { get; set; }

    /// <summary>Whether the user meant to give an address, so that the default one would be wrong.</summary>
    internal bool NeedsAddress { get; set; }

    /// <summary>The warning for durations in the connection string that are probably not what was meant.</summary>
    internal string? Doubts { get; set; }

    /// <exception cref="ArgumentException"><see cref="Proxy"/> is malformed.</exception>
    internal HttpRoute ReadRoute() => HttpRoute.Of(Proxy, "KvClientOptions.Proxy");

    internal bool HasAddress => Endpoints.Count + NodeUrls.Count > 0 || Orleans is not null;

    /// <summary>Where a binder last looked for endpoints, and what they were afterwards.</summary>
    internal (IConfigurationSection Section, IReadOnlyList<Uri> Endpoints)? Bound { get; set; }

    /// <summary>A field, because the generated binder warns of a property that it cannot create.</summary>
    internal ServiceEndpointResolver? Resolver;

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
    public IReadOnlyDictionary<string, string> Gateways { get; set; } = new Dictionary<string, string>();

    /// <summary>The nodes' cluster id, for <see cref="Gateways"/>. 1 to 255 characters; default <c>orleanskv</c>.</summary>
    public string ClusterId { get; set; } = "orleanskv";

    /// <summary>The nodes' service id, for <see cref="Gateways"/>. 1 to 255 characters; default <c>orleanskv</c>.</summary>
    public string ServiceId { get; set; } = "orleanskv";

    /// <summary>
    /// Mutual TLS for <see cref="Gateways"/>, as in <c>Kv:Tls</c>. The application's own Orleans client takes <c>UseKvTls</c> instead.
    /// </summary>
    public KvTlsOptions? Tls { get; set; }
}

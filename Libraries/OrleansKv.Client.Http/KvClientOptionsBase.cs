using System.ComponentModel;
using OrleansKv.Security;

namespace OrleansKv.Client;

// Configuration needs set accessors, whose signatures differ from those of init accessors. The runtime also looks for a method in base
// types, so old assemblies find these. New settings need no entry here.

/// <summary>The init accessors that assemblies compiled against 0.2.0 call. Use <see cref="KvClientOptions"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record KvClientOptionsBase
{
    private protected KvClientOptionsBase()
    {
    }

    private KvClientOptions Options => (KvClientOptions)this;

    /// <inheritdoc cref="KvClientOptions.Endpoints"/>
    public IReadOnlyList<Uri> Endpoints { init => Options.Endpoints = value; }

    /// <inheritdoc cref="KvClientOptions.NodeUrls"/>
    public IReadOnlyDictionary<string, Uri> NodeUrls { init => Options.NodeUrls = value; }

    /// <inheritdoc cref="KvClientOptions.NodeUrlTemplate"/>
    public string? NodeUrlTemplate { init => Options.NodeUrlTemplate = value; }

    /// <inheritdoc cref="KvClientOptions.AccessKey"/>
    public string? AccessKey { init => Options.AccessKey = value; }

    /// <inheritdoc cref="KvClientOptions.Orleans"/>
    public KvOrleansOptions? Orleans { init => Options.Orleans = value; }

    /// <inheritdoc cref="KvClientOptions.Timeout"/>
    public TimeSpan Timeout { init => Options.Timeout = value; }

    /// <inheritdoc cref="KvClientOptions.AttemptTimeout"/>
    public TimeSpan AttemptTimeout { init => Options.AttemptTimeout = value; }

    /// <inheritdoc cref="KvClientOptions.ConnectTimeout"/>
    public TimeSpan ConnectTimeout { init => Options.ConnectTimeout = value; }

    /// <inheritdoc cref="KvClientOptions.MaxRetries"/>
    public int MaxRetries { init => Options.MaxRetries = value; }

    /// <inheritdoc cref="KvClientOptions.RetryDelay"/>
    public TimeSpan RetryDelay { init => Options.RetryDelay = value; }

    /// <inheritdoc cref="KvClientOptions.MaxRetryDelay"/>
    public TimeSpan MaxRetryDelay { init => Options.MaxRetryDelay = value; }

    /// <inheritdoc cref="KvClientOptions.BatchConcurrency"/>
    public int BatchConcurrency { init => Options.BatchConcurrency = value; }

    /// <inheritdoc cref="KvClientOptions.RingRefresh"/>
    public TimeSpan RingRefresh { init => Options.RingRefresh = value; }

    /// <inheritdoc cref="KvClientOptions.UnreachableFor"/>
    public TimeSpan UnreachableFor { init => Options.UnreachableFor = value; }

    /// <inheritdoc cref="KvClientOptions.MaxValueBytes"/>
    public int MaxValueBytes { init => Options.MaxValueBytes = value; }

    /// <inheritdoc cref="KvClientOptions.AuthorityFile"/>
    public string? AuthorityFile { init => Options.AuthorityFile = value; }

    /// <inheritdoc cref="KvClientOptions.CreateHttpHandler"/>
    public Func<HttpMessageHandler>? CreateHttpHandler { init => Options.CreateHttpHandler = value; }
}

/// <summary>The init accessors that assemblies compiled against 0.2.0 call. Use <see cref="KvOrleansOptions"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record KvOrleansOptionsBase
{
    private protected KvOrleansOptionsBase()
    {
    }

    private KvOrleansOptions Options => (KvOrleansOptions)this;

    /// <inheritdoc cref="KvOrleansOptions.Gateways"/>
    public IReadOnlyDictionary<string, string> Gateways { init => Options.Gateways = value; }

    /// <inheritdoc cref="KvOrleansOptions.ClusterId"/>
    public string ClusterId { init => Options.ClusterId = value; }

    /// <inheritdoc cref="KvOrleansOptions.ServiceId"/>
    public string ServiceId { init => Options.ServiceId = value; }

    /// <inheritdoc cref="KvOrleansOptions.Tls"/>
    public KvTlsOptions? Tls { init => Options.Tls = value; }
}

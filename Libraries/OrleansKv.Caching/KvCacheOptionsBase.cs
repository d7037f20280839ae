using System.ComponentModel;

namespace OrleansKv.Caching;

/// <summary>The init accessors that assemblies compiled against 0.2.0 call. Use <see cref="KvCacheOptions"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record KvCacheOptionsBase
{
    private protected KvCacheOptionsBase()
    {
    }

    private KvCacheOptions Options => (KvCacheOptions)this;

    /// <inheritdoc cref="KvCacheOptions.Bucket"/>
    public string Bucket { init => Options.Bucket = value; }

    /// <inheritdoc cref="KvCacheOptions.KeyPrefix"/>
    public string KeyPrefix { init => Options.KeyPrefix = value; }

    /// <inheritdoc cref="KvCacheOptions.Timeout"/>
    public TimeSpan Timeout { init => Options.Timeout = value; }

    /// <inheritdoc cref="KvCacheOptions.ThrowOnFailure"/>
    public bool ThrowOnFailure { init => Options.ThrowOnFailure = value; }

    /// <inheritdoc cref="KvCacheOptions.Client"/>
    public string? Client { init => Options.Client = value; }
}

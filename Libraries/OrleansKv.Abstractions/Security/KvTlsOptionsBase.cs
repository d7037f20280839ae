using System.ComponentModel;

namespace OrleansKv.Security;

/// <summary>The init accessors that assemblies compiled against 0.2.0 call. Use <see cref="KvTlsOptions"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record KvTlsOptionsBase
{
    private protected KvTlsOptionsBase()
    {
    }

    private KvTlsOptions Options => (KvTlsOptions)this;

    /// <inheritdoc cref="KvTlsOptions.Certificate"/>
    public string Certificate { init => Options.Certificate = value; }

    /// <inheritdoc cref="KvTlsOptions.Key"/>
    public string? Key { init => Options.Key = value; }

    /// <inheritdoc cref="KvTlsOptions.Password"/>
    public string? Password { init => Options.Password = value; }

    /// <inheritdoc cref="KvTlsOptions.Authority"/>
    public string Authority { init => Options.Authority = value; }

    /// <inheritdoc cref="KvTlsOptions.Name"/>
    public string? Name { init => Options.Name = value; }
}

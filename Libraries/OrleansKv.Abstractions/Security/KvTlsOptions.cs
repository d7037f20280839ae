namespace OrleansKv.Security;

/// <summary>
/// Mutual TLS (mTLS) between nodes, front doors and Orleans clients. Set it on all of them or on none. Changed files are reloaded.
/// </summary>
public sealed record KvTlsOptions
{
    /// <summary>This process's certificate file with all intermediates, in PEM, DER or PFX. Required.</summary>
    public string Certificate { get; set; } = "";

    /// <summary>The private key's PEM file, if the key is not in the certificate file.</summary>
    public string? Key { get; set => field = string.IsNullOrEmpty(value) ? null : value; }

    /// <summary>The password of the key or the PFX file. A secret.</summary>
    public string? Password { get; set; }

    /// <summary>A PEM file with the trusted certificate authorities, roots or intermediates. Required.</summary>
    public string Authority { get; set; } = "";

    /// <summary>A DNS name that every certificate must have, if the authority also signs for others. Wildcards do not count.</summary>
    public string? Name { get; set => field = string.IsNullOrEmpty(value) ? null : value; }

    /// <summary>The settings without the password.</summary>
    public override string ToString() =>
        $"{nameof(KvTlsOptions)} {{ {nameof(Certificate)} = {Certificate}, {nameof(Authority)} = {Authority}, {nameof(Name)} = {Name} }}";
}

namespace OrleansKv.Security;

/// <summary>
/// TLS between the processes of a cluster: nodes, front doors and clients that come through Orleans. Each shows a certificate, and takes
/// only those of the same authority. Files are read again when they change.
/// </summary>
public sealed record KvTlsOptions
{
    /// <summary>
    /// The file with this process's certificate, in PEM, DER or PFX, and with those between it and the authority, if there are any.
    /// </summary>
    public string Certificate { get; init; } = "";

    /// <summary>The file with the certificate's private key, in PEM; null or empty when the key is in the same file.</summary>
    public string? Key { get; init => field = string.IsNullOrEmpty(value) ? null : value; }

    /// <summary>The password of the key or the PFX file; null: none. A secret.</summary>
    public string? Password { get; init; }

    /// <summary>
    /// The file with the certificate of the authority that signs those of the cluster, in PEM. It may have several: all are taken.
    /// </summary>
    public string Authority { get; init; } = "";

    /// <summary>
    /// A DNS name that each certificate of the cluster must have, for an authority that also signs those of others; null, by default, or
    /// empty: any of its certificates is taken.
    /// </summary>
    public string? Name { get; init => field = string.IsNullOrEmpty(value) ? null : value; }

    /// <summary>The settings without the password.</summary>
    public override string ToString() =>
        $"{nameof(KvTlsOptions)} {{ {nameof(Certificate)} = {Certificate}, {nameof(Authority)} = {Authority}, {nameof(Name)} = {Name} }}";
}

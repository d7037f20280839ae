using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace OrleansKv.Security;

/// <summary>A certificate with its private key, in files: PEM, DER with the key in PEM, or PFX.</summary>
/// <param name="path">The file with the certificate.</param>
/// <param name="keyPath">The file with the key, in PEM; null: it is in the same file.</param>
/// <param name="password">The key's password, or that of the PFX file.</param>
/// <param name="names">The settings that name these three, for messages.</param>
internal sealed class CertificateFile(string path, string? keyPath, string? password, (string Path, string Key, string Password) names)
{
    private const string PemBegin = "-----BEGIN ";

    /// <summary>Reads it.</summary>
    /// <exception cref="ArgumentException">It cannot be used; the message names the setting, and no secret.</exception>
    public HeldCertificate Read()
    {
        if (string.IsNullOrWhiteSpace(path)) throw new ArgumentException($"{names.Path} must name the file with the certificate.");
        var bytes = ReadFile(path, names.Path);
        var text = Encoding.UTF8.GetString(bytes);
        if (text.Contains(PemBegin, StringComparison.Ordinal)) return ReadPem(text);
        return PemOf(bytes) is { } pem ? ReadPem(pem) : ReadPfx(bytes);
    }

    /// <summary>A certificate in DER, in PEM; null for anything else.</summary>
    private static string? PemOf(byte[] bytes)
    {
        try
        {
            using var certificate = X509CertificateLoader.LoadCertificate(bytes);
            return certificate.ExportCertificatePem();
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private HeldCertificate ReadPem(string text)
    {
        var chain = Try(
            () => PemCertificates.Read(text),
            problem => $"{names.Path} names '{path}', in which a certificate is damaged: {problem.Message}");
        if (chain.Count == 0) throw new ArgumentException($"{names.Path} names '{path}', in which there is no whole certificate.");
        var key = keyPath is null ? text : Encoding.UTF8.GetString(ReadFile(keyPath, names.Key));
        var place = keyPath is null ? $"{names.Path} names '{path}'" : $"{names.Key} names '{keyPath}'";
        if (!key.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            throw new ArgumentException($"{place}, in which there is no private key.");
        var isEncrypted = key.Contains("ENCRYPTED PRIVATE KEY-----", StringComparison.Ordinal);
        if (isEncrypted && string.IsNullOrEmpty(password))
            throw new ArgumentException($"{place}, whose private key needs a password: set {names.Password}.");
        var certificate = Try(
            () => isEncrypted ? X509Certificate2.CreateFromEncryptedPem(text, key, password) : X509Certificate2.CreateFromPem(text, key),
            _ => $"{place}, whose private key is not that of the certificate in '{path}'"
                + $"{(isEncrypted ? $", or has another password than {names.Password}" : "")}.");
        // What PEM gives cannot be used for connections on Windows until it was in another form.
        if (OperatingSystem.IsWindows())
            certificate = X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
        chain.RemoveAt(0);
        return new HeldCertificate(certificate, chain);
    }

    private HeldCertificate ReadPfx(byte[] bytes)
    {
        var all = Try(
            () => X509CertificateLoader.LoadPkcs12Collection(bytes, password),
            _ => $"{names.Path} names '{path}', which is neither a certificate nor a PFX file with the password of {names.Password}.");
        var certificate = all.FirstOrDefault(static each => each.HasPrivateKey)
            ?? throw new ArgumentException($"{names.Path} names '{path}', in which there is no private key.");
        all.Remove(certificate);
        return new HeldCertificate(certificate, all);
    }

    private static byte[] ReadFile(string file, string setting) =>
        Try(() => LimitedInput.ReadFile(file), problem => $"{setting} names '{file}', which cannot be read: {problem.Message}");

    /// <summary>Says by a setting what is wrong with what it names.</summary>
    private static T Try<T>(Func<T> read, Func<Exception, string> say)
    {
        try
        {
            return read();
        }
        catch (Exception exception) when (exception
            is IOException or UnauthorizedAccessException or NotSupportedException or CryptographicException or ArgumentException)
        {
            throw new ArgumentException(say(exception), exception);
        }
    }
}

/// <summary>A certificate that this process shows to others.</summary>
/// <param name="certificate">The certificate, with its private key.</param>
/// <param name="chain">Those between it and its authority, which are sent with it.</param>
/// <param name="authorities">Whose certificates are taken of others; null where that is not decided here.</param>
internal sealed class HeldCertificate(
    X509Certificate2 certificate, X509Certificate2Collection chain, X509Certificate2Collection? authorities = null)
{
    public X509Certificate2 Certificate => certificate;

    public X509Certificate2Collection Chain => chain;

    public X509Certificate2Collection Authorities { get; } = authorities ?? [];

    public DateTimeOffset Begins { get; } = new(certificate.NotBefore);

    public DateTimeOffset Expires { get; } = new(certificate.NotAfter);

    /// <summary>When the first of it and its authorities expires; null if its chain was not built.</summary>
    public DateTimeOffset? ChainExpires { get; init; }

    /// <summary>What connections are given. One for all of them, so that clients can take up their last session.</summary>
    public SslStreamCertificateContext Context => field ??= SslStreamCertificateContext.Create(certificate, chain, offline: true);

    /// <summary>Whether both are of the same files.</summary>
    public bool IsSameAs(HeldCertificate other) => All().SequenceEqual(other.All(), StringComparer.Ordinal);

    private IEnumerable<string> All() =>
        Chain.Prepend(Certificate).Append(null).Concat(Authorities).Select(static each => each?.Thumbprint ?? "");
}

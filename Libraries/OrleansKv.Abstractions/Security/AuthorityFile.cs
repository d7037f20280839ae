using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Security;

/// <summary>A file with the certificates of authorities, and the trust in these alone. Each is a trust anchor, root or not.</summary>
internal static class AuthorityFile
{
    /// <summary>Reads it.</summary>
    /// <param name="path">The file, in PEM.</param>
    /// <param name="setting">What names it, for messages.</param>
    /// <exception cref="ArgumentException">It cannot be read, or has no authority; the message names the setting.</exception>
    public static X509Certificate2Collection Read(string path, string setting)
    {
        X509Certificate2Collection found;
        try
        {
            found = PemCertificates.Read(LimitedInput.ReadText(path));
        }
        catch (Exception exception) when (
            exception is IOException or UnauthorizedAccessException or CryptographicException or NotSupportedException)
        {
            throw new ArgumentException($"{setting} names '{path}', which cannot be read: {exception.Message}", exception);
        }

        if (found.Any(static each => IsRoot(each) || IsAuthority(each))) return found;
        throw new ArgumentException($"{setting} names '{path}', which has no certificate of a root or intermediate authority in PEM.");
    }

    /// <summary>The settings of an HTTPS client that trusts a file's authorities; without a file, those of the machine.</summary>
    /// <exception cref="ArgumentException">The file cannot be used.</exception>
    public static SslClientAuthenticationOptions ForHttps(string? path, string setting) =>
        path is null ? new SslClientAuthenticationOptions() : ForHttps(Read(path, setting));

    public static SslClientAuthenticationOptions ForHttps(X509Certificate2Collection authorities) => new()
    {
        CertificateChainPolicy = Trust(authorities),
        RemoteCertificateValidationCallback = authorities.All(IsRoot) ? null : CheckServer,
    };

    /// <summary>Whether a text in PEM is whole, and has an authority.</summary>
    public static bool HasAuthority(string pem)
    {
        try
        {
            return PemCertificates.Read(pem).Any(static each => IsRoot(each) || IsAuthority(each));
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    /// <summary>
    /// What is wrong with a chain that was built with <see cref="Trust"/>. .NET ends trust only at roots. So the lack of a trusted root,
    /// and nothing else, is forgiven where the chain passes through one of the authorities.
    /// </summary>
    public static X509ChainStatusFlags ErrorsOf(X509Chain? chain)
    {
        const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;
        if (chain is not { ChainElements.Count: > 0 }) return X509ChainStatusFlags.PartialChain;
        var errors = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, each) => all | each.Status);
        if ((errors & NoRoot) == 0) return errors;
        // All bytes are compared: Equals looks only at the issuer and the serial number, which anybody can copy.
        var anchor = chain.ChainElements.Skip(1).Select(static element => element.Certificate).FirstOrDefault(
            issuer => chain.ChainPolicy.CustomTrustStore.Any(trusted => trusted.RawData.AsSpan().SequenceEqual(issuer.RawData)));
        if (anchor is null || !IsAuthority(anchor)) return errors;
        // OpenSSL does not check the dates of the last certificate of a partial chain.
        var now = TimeProvider.System.GetUtcNow().UtcDateTime;
        if (now < anchor.NotBefore.ToUniversalTime() || now > anchor.NotAfter.ToUniversalTime())
            errors |= X509ChainStatusFlags.NotTimeValid;
        return errors & ~NoRoot;
    }

    /// <summary>
    /// Takes certificates that lead to one of these authorities, and no others. Nothing is downloaded for that, neither revocation lists
    /// nor certificates: it would be from addresses that the other side names.
    /// </summary>
    public static X509ChainPolicy Trust(X509Certificate2Collection authorities)
    {
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        policy.CustomTrustStore.AddRange(authorities);
        return policy;
    }

    /// <summary>Throws to refuse, because .NET's own message would not say why.</summary>
    private static bool CheckServer(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
    {
        if (ErrorsOf(chain) is not X509ChainStatusFlags.NoError and var found)
            throw new AuthenticationException($"The remote certificate is invalid because of errors in the certificate chain: {found}");
        errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
        return errors == SslPolicyErrors.None ? true : throw new AuthenticationException($"The remote certificate is invalid: {errors}");
    }

    private static bool IsRoot(X509Certificate2 certificate) =>
        certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);

    private static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.Any(static extension => extension is X509BasicConstraintsExtension { CertificateAuthority: true });
}

/// <summary>Reads the certificates of a text in PEM.</summary>
internal static class PemCertificates
{
    private const string Begin = "-----BEGIN CERTIFICATE-----";

    /// <summary>Reads all of them. .NET alone leaves out one without an end, as in a file that is still being written.</summary>
    /// <exception cref="CryptographicException">One is damaged or not whole.</exception>
    public static X509Certificate2Collection Read(string text)
    {
        var found = new X509Certificate2Collection();
        found.ImportFromPem(text);
        var begun = text.Split(Begin).Length - 1;
        return found.Count >= begun ? found : throw new CryptographicException($"one of its {begun} certificates is not whole.");
    }
}

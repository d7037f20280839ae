using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Silo.Certificates;

/// <summary>An authority for the certificates of one cluster.</summary>
/// <param name="certificate">Its certificate, with the private key.</param>
internal sealed class CertificateAuthority(X509Certificate2 certificate) : IDisposable
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1";
    private const string ForClients = "1.3.6.1.5.5.7.3.2";

    /// <summary>Clocks of machines differ a little.</summary>
    private static readonly TimeSpan ClockDifference = TimeSpan.FromHours(1);

    public X509Certificate2 Certificate => certificate;

    /// <summary>Makes one.</summary>
    public static CertificateAuthority Create(string name, DateTimeOffset now, TimeSpan lifetime)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = RequestFor(name, key);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, pathLengthConstraint: 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return new CertificateAuthority(request.CreateSelfSigned(now - ClockDifference, now + lifetime));
    }

    /// <summary>
    /// Signs a certificate for servers and clients, good for HTTPS and within the cluster. It ends with the authority at the latest.
    /// </summary>
    /// <param name="name">Whom it is for.</param>
    /// <param name="addresses">DNS names and IP addresses.</param>
    /// <param name="now">When it begins.</param>
    /// <param name="lifetime">How long it is valid.</param>
    public X509Certificate2 Issue(string name, IEnumerable<string> addresses, DateTimeOffset now, TimeSpan lifetime)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = RequestFor(name, key);
        var names = new SubjectAlternativeNameBuilder();
        foreach (var address in addresses)
        {
            if (IPAddress.TryParse(address, out var ip)) names.AddIpAddress(ip);
            else names.AddDnsName(address);
        }

        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: false, hasPathLengthConstraint: false, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ForServers), new Oid(ForClients)], critical: false));
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromCertificate(certificate, includeKeyIdentifier: true, includeIssuerAndSerial: false));
        var end = now + lifetime;
        var serial = RandomNumberGenerator.GetBytes(16);
        // A number of a certificate is above 0.
        serial[0] = (byte)((serial[0] & 0x3F) | 0x40);
        using var signed =
            request.Create(certificate, now - ClockDifference, end < certificate.NotAfter ? end : certificate.NotAfter, serial);
        return signed.CopyWithPrivateKey(key);
    }

    /// <inheritdoc/>
    public void Dispose() => certificate.Dispose();

    private static CertificateRequest RequestFor(string name, ECDsa key)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        return new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
    }
}

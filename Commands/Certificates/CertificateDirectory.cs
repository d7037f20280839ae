using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Storage.Files;

namespace OrleansKv.Commands.Certificates;

/// <summary>
/// A directory with an authority, and a directory in it for each process, with the three files that it needs. They have the names that
/// cert-manager gives them: <c>tls.crt</c>, <c>tls.key</c> and <c>ca.crt</c>. Only their owner can read new ones.
/// No file changes before <see cref="Commit"/>.
/// </summary>
internal sealed class CertificateDirectory(DirectoryInfo directory, TimeProvider time) : IDisposable
{
    public const string Certificate = "tls.crt";
    public const string Key = "tls.key";
    public const string Authority = "ca.crt";
    private const string AuthorityKey = "ca.key";

    private static readonly TimeSpan AuthorityLifetime = TimeSpan.FromDays(3650);

    private readonly List<OutputFile> _files = [];
    private readonly Stack<string> _newDirectories = [];
    private (string Certificates, string Key)? _authority;

    public bool HasAuthority => File.Exists(PathOf(Authority)) || File.Exists(PathOf(AuthorityKey));

    /// <summary>
    /// Makes an authority. One that is there stays in the list of those that are trusted, so that nodes can change one by one.
    /// </summary>
    public void MakeAuthority()
    {
        using var made = CertificateAuthority.Create("OrleansKv cluster", time.GetUtcNow(), AuthorityLifetime);
        var former = File.Exists(PathOf(Authority)) ? LimitedInput.ReadText(PathOf(Authority)) : "";
        _authority = ($"{made.Certificate.ExportCertificatePem()}\n{former}", KeyOf(made.Certificate));
        CreateDirectory(directory.FullName);
        Write(PathOf(AuthorityKey), _authority.Value.Key);
        Write(PathOf(Authority), _authority.Value.Certificates);
    }

    /// <summary>Makes the three files of a process, or makes them anew.</summary>
    /// <param name="name">Its name, and that of its directory.</param>
    /// <param name="addresses">The names and addresses at which others reach it.</param>
    /// <param name="lifetime">How long its certificate is valid.</param>
    /// <returns>When that expires.</returns>
    /// <exception cref="IOException">The authority cannot be used.</exception>
    public DateTimeOffset Issue(string name, IEnumerable<string> addresses, TimeSpan lifetime)
    {
        using var authority = ReadAuthority();
        using var issued = authority.Issue(name, addresses, time.GetUtcNow(), lifetime);
        var own = Path.Combine(directory.FullName, name);
        CreateDirectory(own);
        Write(Path.Combine(own, Authority), _authority!.Value.Certificates);
        Write(Path.Combine(own, Key), KeyOf(issued));
        Write(Path.Combine(own, Certificate), issued.ExportCertificatePem() + "\n");
        return issued.NotAfter;
    }

    /// <summary>Puts all files in their places.</summary>
    public void Commit()
    {
        _newDirectories.Clear();
        foreach (var file in _files) file.Commit();
    }

    public void Dispose()
    {
        foreach (var file in _files) file.Dispose();
        foreach (var made in _newDirectories) Directory.Delete(made);
    }

    private CertificateAuthority ReadAuthority()
    {
        try
        {
            _authority ??= (LimitedInput.ReadText(PathOf(Authority)), LimitedInput.ReadText(PathOf(AuthorityKey)));
            return new CertificateAuthority(X509Certificate2.CreateFromPem(_authority.Value.Certificates, _authority.Value.Key));
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException or FileNotFoundException)
        {
            throw new IOException(
                $"{PathOf(Authority)} and {PathOf(AuthorityKey)} are not an authority and its key: {exception.Message}", exception);
        }
    }

    private string PathOf(string file) => Path.Combine(directory.FullName, file);

    private static string KeyOf(X509Certificate2 certificate)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        return key.ExportPkcs8PrivateKeyPem() + "\n";
    }

    private void CreateDirectory(string path)
    {
        if (Directory.Exists(path)) return;
        DurableFiles.CreateDirectory(path, isPrivate: true);
        _newDirectories.Push(path);
    }

    private void Write(string path, string text)
    {
        _files.Add(new OutputFile(path, isPrivate: true));
        _files[^1].Stream.Write(Encoding.UTF8.GetBytes(text));
    }
}

/// <summary>An authority for the certificates of one cluster.</summary>
/// <param name="certificate">Its certificate, with the private key.</param>
internal sealed class CertificateAuthority(X509Certificate2 certificate) : IDisposable
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1";
    private const string ForClients = "1.3.6.1.5.5.7.3.2";

    /// <summary>Clocks of machines differ a little.</summary>
    private static readonly TimeSpan ClockDifference = TimeSpan.FromHours(1);

    public X509Certificate2 Certificate => certificate;

    public static CertificateAuthority Create(string name, DateTimeOffset now, TimeSpan lifetime)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = RequestFor(name, key);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return new CertificateAuthority(request.CreateSelfSigned(now - ClockDifference, now + lifetime));
    }

    /// <summary>
    /// Signs a certificate for servers and clients, good for HTTPS and within the cluster. It ends with the authority at the latest.
    /// </summary>
    /// <remarks><paramref name="addresses"/>: DNS names and IP addresses.</remarks>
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

        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity(critical: true));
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

    public void Dispose() => certificate.Dispose();

    private static CertificateRequest RequestFor(string name, ECDsa key)
    {
        var subject = new X500DistinguishedNameBuilder();
        subject.AddCommonName(name);
        return new CertificateRequest(subject.Build(), key, HashAlgorithmName.SHA256);
    }
}

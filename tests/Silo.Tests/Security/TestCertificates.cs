using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Commands.Certificates;

namespace OrleansKv.Silo.Security;

/// <summary>Certificates in files that go with the test, as <c>kv certs</c> makes them.</summary>
internal sealed class TestCertificates : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("kv-certs-");

    /// <summary>The authority's certificate.</summary>
    public string Authority => Path.Combine(_directory.FullName, "ca.crt");

    /// <summary>Makes an authority, and a certificate for localhost.</summary>
    public TestCertificates() => Run("--nodes", "node-1");

    /// <summary>A file of a node.</summary>
    public string Of(string node, string file) => Path.Combine(_directory.FullName, node, file);

    /// <summary>Another place for files.</summary>
    public string PathOf(string file) => Path.Combine(_directory.FullName, file);

    /// <summary>Runs the command for this directory.</summary>
    public void Run(params string[] arguments)
    {
        using StringWriter output = new(), error = new();
        Assert.True(KvCommandLine.RunAsync(["certs", _directory.FullName, .. arguments], output, error).Result == 0, error.ToString());
    }

    /// <summary>Writes a certificate of this authority that has just expired, in the place of a node's.</summary>
    public void WriteExpired(string node) => Write(node, DateTimeOffset.UtcNow, -TimeSpan.FromMinutes(1));

    /// <summary>Writes one that expires soon.</summary>
    public void WriteShortLived(string node, TimeSpan lifetime) => Write(node, DateTimeOffset.UtcNow, lifetime);

    /// <summary>Writes one that will be valid in two days.</summary>
    public void WriteEarly(string node) => Write(node, DateTimeOffset.UtcNow.AddDays(2), TimeSpan.FromDays(1));

    /// <summary>Writes one that servers may use, and clients may not.</summary>
    public void WriteForServersOnly(string node)
    {
        using var authority = X509Certificate2.CreateFromPemFile(Authority, PathOf("ca.key"));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={node}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], critical: false));
        using var made = request.Create(authority, DateTimeOffset.UtcNow.AddMinutes(-1), DateTimeOffset.UtcNow.AddDays(1), [1, 2, 3]);
        Write(node, made.ExportCertificatePem(), key, File.ReadAllText(Authority));
    }

    /// <summary>Writes files of a node whose certificate comes from an authority below the root.</summary>
    public void WriteWithIntermediate(string node)
    {
        using var root = MakeRoot();
        using var between = MakeBetween(root);
        using var authority = new CertificateAuthority(between);
        using var own = authority.Issue(node, ["localhost", "127.0.0.1"], DateTimeOffset.UtcNow, TimeSpan.FromDays(1));
        using var key = own.GetECDsaPrivateKey()!;
        Write(node, $"{own.ExportCertificatePem()}\n{between.ExportCertificatePem()}", key, root.ExportCertificatePem());
    }

    /// <summary>The settings by which a node uses its certificate within the cluster.</summary>
    public string[] ClusterSettings(string node) =>
        [$"--Kv:Tls:Certificate={Of(node, "tls.crt")}", $"--Kv:Tls:Key={Of(node, "tls.key")}", $"--Kv:Tls:Authority={Of(node, "ca.crt")}"];

    /// <summary>The settings by which it uses it for HTTPS.</summary>
    public string[] DoorSettings(string node) =>
        [$"--Kestrel:Certificates:Default:Path={Of(node, "tls.crt")}", $"--Kestrel:Certificates:Default:KeyPath={Of(node, "tls.key")}"];

    public void Dispose() => _directory.Delete(recursive: true);

    private void Write(string node, DateTimeOffset now, TimeSpan lifetime)
    {
        using var authority = new CertificateAuthority(X509Certificate2.CreateFromPemFile(Authority, PathOf("ca.key")));
        using var made = authority.Issue(node, ["localhost", "127.0.0.1"], now, lifetime);
        using var key = made.GetECDsaPrivateKey()!;
        Write(node, made.ExportCertificatePem(), key, File.ReadAllText(Authority));
    }

    private void Write(string node, string certificates, ECDsa key, string authority)
    {
        _directory.CreateSubdirectory(node);
        File.WriteAllText(Of(node, "tls.key"), key.ExportPkcs8PrivateKeyPem() + "\n");
        File.WriteAllText(Of(node, "tls.crt"), certificates + "\n");
        File.WriteAllText(Of(node, "ca.crt"), authority + "\n");
    }

    private static X509Certificate2 MakeRoot()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return RequestFor("CN=root", key).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(9));
    }

    private static X509Certificate2 MakeBetween(X509Certificate2 root)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signed =
            RequestFor("CN=between", key).Create(root, DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(8), [1, 2, 3]);
        return signed.CopyWithPrivateKey(key);
    }

    private static CertificateRequest RequestFor(string authority, ECDsa key)
    {
        var request = new CertificateRequest(authority, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        return request;
    }
}

using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Security;

namespace OrleansKv.Silo.Security;

/// <summary>Whatever authority the file names is a trust anchor, within the cluster and over HTTPS.</summary>
public sealed class IntermediateAuthorityTests : IDisposable
{
    private static readonly X509Certificate2 Root = Make("root", null);
    private static readonly X509Certificate2 Ours = Make("ours", Root);

    private readonly string _authority = Path.GetTempFileName();
    private readonly string _own = Path.GetTempFileName();

    public void Dispose()
    {
        File.Delete(_authority);
        File.Delete(_own);
    }

    [Fact]
    public async Task An_intermediate_alone_is_enough_however_much_of_the_chain_is_sent()
    {
        await CheckAsync(true, Ours, Leaf(Ours));
        await CheckAsync(true, Ours, Leaf(Ours), Ours);
        await CheckAsync(true, Ours, Leaf(Ours), Ours, Root);
        var below = Make("below", Ours);
        await CheckAsync(true, Ours, Leaf(below), below);
    }

    [Fact]
    public async Task Another_intermediate_is_trusted_only_where_the_root_is_named()
    {
        var other = Make("other", Root);
        await CheckAsync(false, Ours, Leaf(other), other, Ours, Root);
        await CheckAsync(true, Root, Leaf(other), other);
    }

    [Fact]
    public async Task The_name_of_the_intermediate_without_its_signature_is_refused()
    {
        var twin = Make("ours", Root);
        await CheckAsync(false, Ours, Leaf(twin));
        await CheckAsync(false, Ours, Leaf(twin), twin);
        await CheckAsync(false, Ours, Leaf(twin), Ours, Root);
        var below = Make("below", twin);
        await CheckAsync(false, Ours, Leaf(below), below);
    }

    [Fact]
    public async Task Dates_names_and_the_right_to_sign_still_count()
    {
        var (expired, node) = (Make("expired", Root, days: -1), Make("node", Ours, isAuthority: false));
        await CheckAsync(false, expired, Leaf(expired));
        await CheckAsync(false, Ours, Make("localhost", Ours, isAuthority: false, days: -1));
        await CheckAsync(false, Ours, node);
        await CheckAsync(false, Ours, Leaf(node), node);
    }

    private async Task CheckAsync(bool isTrusted, X509Certificate2 anchor, params X509Certificate2[] chain)
    {
        await File.WriteAllTextAsync(_authority, anchor.ExportCertificatePem());
        using var key = chain[0].GetECDsaPrivateKey()!;
        await File.WriteAllLinesAsync(_own, [.. chain.Select(static each => each.ExportCertificatePem()), key.ExportPkcs8PrivateKeyPem()]);
        var settings = new KvTlsOptions { Certificate = _own, Authority = _authority, Name = "localhost" };
        Assert.Equal(isTrusted ? null : typeof(ArgumentException), Record.Exception(() => ClusterTls.Read(settings))?.GetType());

        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var caller = new TcpClient();
        await caller.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using var called = await listener.AcceptTcpClientAsync();
        await using SslStream client = new(caller.GetStream()), server = new(called.GetStream());
        var context = SslStreamCertificateContext.Create(chain[0], [.. chain[1..]], offline: true);
        var serving = Record.ExceptionAsync(
            () => server.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = context }));
        var options = AuthorityFile.ForHttps(_authority, "test");
        options.TargetHost = "localhost";
        var refusal = await Record.ExceptionAsync(() => client.AuthenticateAsClientAsync(options));
        caller.Close();
        await serving;
        Assert.Equal(isTrusted ? null : typeof(AuthenticationException), refusal?.GetType());
    }

    private static X509Certificate2 Leaf(X509Certificate2 issuer) => Make("localhost", issuer, isAuthority: false);

    private static X509Certificate2 Make(string name, X509Certificate2? issuer, bool isAuthority = true, int days = 2)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        using var signed = request.Create(
            issuer?.SubjectName ?? request.SubjectName, X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? key),
            DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(days), [1]);
        return signed.CopyWithPrivateKey(key);
    }
}

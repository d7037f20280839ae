using System.Runtime.Versioning;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Silo.Security;

public sealed class CertsCommandTests : IDisposable
{
    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    [UnsupportedOSPlatform("windows")]
    public void Only_their_owner_can_read_the_files()
    {
        const UnixFileMode Others = UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute
            | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
        string[] files =
            [_certificates.PathOf("ca.key"), _certificates.PathOf("node-1"), .. Directory.GetFiles(_certificates.PathOf("node-1"))];
        Assert.Equal(5, files.Length);
        Assert.All(files, static file => Assert.Equal(UnixFileMode.None, File.GetUnixFileMode(file) & Others));
    }

    [Fact]
    public void A_certificate_is_for_all_names_and_ends_within_a_year()
    {
        _certificates.Run("--nodes", "node-1/10.0.0.1/kv.example.org");
        using var certificate = X509CertificateLoader.LoadCertificateFromFile(_certificates.Of("node-1", "tls.crt"));
        Assert.All(new[] { "node-1", "10.0.0.1", "kv.example.org", "localhost", "127.0.0.1" }, name =>
            Assert.True(certificate.MatchesHostname(name)));
        Assert.False(certificate.MatchesHostname("node-2"));
        Assert.InRange(certificate.NotAfter - DateTime.Now, TimeSpan.FromDays(364), TimeSpan.FromDays(366));
    }

    [Fact]
    public void An_authority_stays_until_another_one_is_asked_for()
    {
        var first = File.ReadAllText(_certificates.Authority);
        _certificates.Run("--nodes", "node-2");
        Assert.Equal(first, File.ReadAllText(_certificates.Authority));
        _certificates.Run("--nodes", "node-2", "--new-authority");
        var both = File.ReadAllText(_certificates.Authority);
        Assert.NotEqual(first, both);
        Assert.EndsWith(first, both, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--nodes", "../node-1")]
    [InlineData("--nodes", "node 1")]
    [InlineData("--nodes", "node-1,,node-2")]
    [InlineData("--nodes", "node-1", "--days", "0")]
    [InlineData("--nodes", "node-1", "--days", "3651")]
    [InlineData("--days", "1")]
    public async Task What_it_does_not_take_is_refused(params string[] arguments) =>
        Assert.Equal(
            2, await KvCommandLine.RunAsync(["certs", _certificates.PathOf("none"), .. arguments], TextWriter.Null, TextWriter.Null));

    [Fact]
    public async Task A_failure_at_the_last_node_changes_no_file()
    {
        File.WriteAllText(_certificates.PathOf("node-3"), "in the way");
        var before = AllFiles();
        string[] line = ["certs", _certificates.PathOf(""), "--new-authority", "--nodes", "node-1,node-2,node-3"];
        Assert.Equal(1, await KvCommandLine.RunAsync(line, TextWriter.Null, TextWriter.Null));
        Assert.Equal(before, AllFiles());

        Dictionary<string, string> AllFiles() => Directory.GetFileSystemEntries(_certificates.PathOf(""), "*", SearchOption.AllDirectories)
            .ToDictionary(static path => path, static path => File.Exists(path) ? File.ReadAllText(path) : "");
    }

    [Fact]
    public async Task An_authority_without_its_key_is_not_replaced()
    {
        File.Delete(_certificates.PathOf("ca.key"));
        using var error = new StringWriter();
        Assert.Equal(1, await KvCommandLine.RunAsync(["certs", _certificates.PathOf(""), "--nodes", "node-1"], TextWriter.Null, error));
        Assert.Contains("are not an authority and its key", error.ToString(), StringComparison.Ordinal);
    }
}

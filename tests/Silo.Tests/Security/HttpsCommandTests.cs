using OrleansKv.Silo.Data;
using OrleansKv.Silo.Export;

namespace OrleansKv.Silo.Security;

/// <summary><c>kv up --https</c>, and the commands that talk to it.</summary>
public sealed class HttpsCommandTests : IDisposable
{
    private readonly TestCertificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    /// <summary>Its nodes are processes in other directories, where the certificate's path leads nowhere.</summary>
    [Fact]
    [Trait("Part", "long")]
    public async Task Commands_reach_a_cluster_with_a_certificate_of_ones_own()
    {
        string Relative(string file) => Path.GetRelativePath(Directory.GetCurrentDirectory(), _certificates.Of("node-1", file));
        await using var up = KvProcess.Up(
            new Dictionary<string, string>
            {
                ["Kestrel__Certificates__Default__Path"] = Relative("tls.crt"),
                ["Kestrel__Certificates__Default__KeyPath"] = Relative("tls.key"),
            },
            "--https", "--faults");
        var url = (await up.UrlAsync()).ToString();
        Assert.StartsWith("https://localhost:", url, StringComparison.Ordinal);

        Assert.Equal(0, (await RunAsync(url, "put", "b", "k", "v", "--ca", _certificates.Authority)).Code);
        Assert.Equal("v", (await RunAsync(url, "get", "b", "k", "--ca", _certificates.Authority)).Text);
        Assert.Equal(0, (await RunAsync(url, "status", "--ca", _certificates.Authority)).Code);
        Assert.Equal(
            0, await KvCommandLine.RunAsync(
            ["plan", "status", "--url", url, "--ca", _certificates.Authority], TextWriter.Null, TextWriter.Null));

        var untrusted = await RunAsync(url, "get", "b", "k");
        Assert.Equal(6, untrusted.Code);
        Assert.Contains("name that with --ca or the variable KV_CA", untrusted.Error, StringComparison.Ordinal);
        var plain = await RunAsync(url.Replace("https:", "http:", StringComparison.Ordinal), "get", "b", "k");
        Assert.Equal((1, "kv: This address takes HTTPS only: write https:// instead of http://.\n"), (plain.Code, plain.Error));
        Assert.Equal(2, (await RunAsync(url, "get", "b", "k", "--ca", "/nowhere")).Code);
        Assert.Equal(0, (await up.StopAsync()).Code);
    }

    /// <summary>In a home directory of its own: the certificate is one of the user's.</summary>
    [Fact]
    [Trait("Part", "slow")]
    public async Task The_development_certificate_is_made_where_it_is_missing_and_how_to_trust_it_is_said()
    {
        var home = _certificates.PathOf("");
        var environment = new Dictionary<string, string> { ["HOME"] = home, ["DOTNET_CLI_HOME"] = home };
        await using var up = KvProcess.Up(environment, "--https");
        var url = (await up.UrlAsync()).ToString();
        Assert.Contains("dotnet dev-certs https --trust", up.Said, StringComparison.Ordinal);

        var file = _certificates.PathOf("development.pem");
        await new ChildProgram("dotnet", "dev-certs", "https", "--format", "Pem", "--export-path", file).With(environment).RunAsync();
        Assert.Equal(3, (await RunAsync(url, "get", "b", "k", "--ca", file)).Code);
    }

    private static Task<CommandRun.Result> RunAsync(string url, params string[] arguments) =>
        CommandRun.RunAsync(url, [], isTerminal: false, arguments);
}

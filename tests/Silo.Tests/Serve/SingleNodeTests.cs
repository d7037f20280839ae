using System.Net;
using OrleansKv.Silo.Export;

namespace OrleansKv.Silo.Serve;

public sealed class SingleNodeTests : IDisposable
{
    private const string Allowed = "--Kv:AllowSingleNode=true";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("orleanskv-single-");

    private string Data => Path.Combine(_directory.FullName, "data");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    [Trait("Part", "long")]
    public async Task It_makes_a_key_says_how_to_get_it_and_keeps_both_key_and_data()
    {
        var port = TestPorts.Free(3);
        string[] settings =
        [
            Allowed, $"--Kv:Store:Directory={Data}", $"--Kv:Clustering:Directory={Data}/nodes", $"--urls=http://127.0.0.1:{port}",
            $"--Kv:Node:SiloPort={port + 1}", $"--Kv:Node:GatewayPort={port + 2}",
        ];
        var url = $"http://127.0.0.1:{port}/v1/buckets/b/keys/k";
        using var http = new HttpClient();
        using var key = new StringWriter();
        await using (var node = await StartAsync(settings))
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await http.GetAsync(url)).StatusCode);
            Assert.Equal(0, await KvCommandLine.RunAsync(["store", "key", Data], key, TextWriter.Null));
            Assert.DoesNotContain(key.ToString().Trim(), node.Said);
            http.DefaultRequestHeaders.Authorization = new("Bearer", key.ToString().Trim());
            (await http.PutAsync(url, new StringContent("value"))).EnsureSuccessStatusCode();
        }

        await using var again = await StartAsync(settings);
        Assert.Equal("value", await http.GetStringAsync(url));
    }

    [Theory]
    [InlineData("Kv:Node:Name must be set")]
    [InlineData("Kv:Node:Name must be set", Allowed, "--Kv:Members=a,b,c")]
    [InlineData("Kv:Node:Name must be set", Allowed, "--Kv:Clustering:Seeds=127.0.0.1")]
    [InlineData("Kv:Members must name", Allowed, "--Kv:Node:Name=a")]
    [InlineData("Kv:Access:AdminKey is empty", Allowed, "--Kv:Access:AdminKey=")]
    [InlineData("Kv:Node:SiloPort is 0", Allowed, "--Kv:Node:SiloPort=0")]
    public async Task A_node_with_half_of_a_clusters_settings_or_a_wrong_one_is_refused(string reason, params string[] settings)
    {
        using var error = new StringWriter();
        Assert.Equal(2, await KvCommandLine.RunAsync(["serve", $"--Kv:Store:Directory={Data}", .. settings], TextWriter.Null, error));
        Assert.Contains(reason, error.ToString());
        Assert.False(Directory.Exists(Data));
    }

    private async Task<KvProcess> StartAsync(string[] settings)
    {
        var node = KvProcess.Serve(new Dictionary<string, string>(), settings);
        await Eventually.TrueAsync(
            () => Task.FromResult(node.Said.Contains($"store key {Data}", StringComparison.Ordinal)), () => $"it starts:\n{node.Said}");
        return node;
    }
}

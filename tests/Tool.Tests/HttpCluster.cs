using OrleansKv.Testing;

namespace OrleansKv.Tool;

/// <summary>A cluster in this process, for programs that are built from the packages.</summary>
public sealed class HttpCluster : IAsyncLifetime
{
    private KvTestCluster _cluster = null!;

    public string Url => _cluster.Urls["node-1"].GetLeftPart(UriPartial.Authority);

    /// <summary>Points an example at this cluster.</summary>
    public string Aim(string example) => example.Replace("http://127.0.0.1:8080", Url, StringComparison.Ordinal);

    public async Task InitializeAsync() => _cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });

    public async Task DisposeAsync() => await _cluster.DisposeAsync();
}

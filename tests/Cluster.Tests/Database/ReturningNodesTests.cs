using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;

namespace OrleansKv.Cluster.Database;

/// <summary>A standalone front door that has served through one node alone, after the other nodes have returned.</summary>
[Trait("Part", "slow")]
public sealed partial class ReturningNodesTests : IAsyncLifetime
{
    private const int Keys = 64;

    /// <summary>Longer than the front door takes to change its keys after its own start, so that those lead to node-1 too.</summary>
    private static readonly TimeSpan AloneTime = TimeSpan.FromSeconds(15);

    private readonly ProcessCluster _cluster = new() { Size = 3, Clustering = ["--postgres-port", $"{TestPorts.Free()}"] };
    private readonly HttpClient _http = new();

    public async Task InitializeAsync()
    {
        await _cluster.InitializeAsync();
        await _cluster.AwaitWholeAsync();
        await _cluster.DoAsync("stop", "node-2");
        await _cluster.DoAsync("stop", "node-3");
        var alone = Stopwatch.StartNew();
        await ProcessCluster.EventuallyAsync(
            "node-1 takes all writes", async () => (await PutAllAsync()).All(IsWritten) && alone.Elapsed > AloneTime);
        await _cluster.DoAsync("restart", "node-2");
        await _cluster.DoAsync("restart", "node-3");
        await _cluster.AwaitWholeAsync();
    }

    public Task DisposeAsync()
    {
        _http.Dispose();
        return _cluster.DisposeAsync();
    }

    [Fact]
    public Task It_sends_requests_to_them_again() => ProcessCluster.EventuallyAsync("node-2 and node-3 coordinate writes", async () =>
    {
        Assert.All(await PutAllAsync(), static status => Assert.Equal(HttpStatusCode.NoContent, status));
        return await HasCoordinatedAsync(2) && await HasCoordinatedAsync(3);
    });

    [Fact]
    public async Task It_fails_over_to_them_when_that_node_freezes()
    {
        await _cluster.DoAsync("freeze", "node-1");
        var statuses = await PutAllAsync();
        await _cluster.DoAsync("kill", "node-1");
        Assert.All(statuses, static status => Assert.Equal(HttpStatusCode.NoContent, status));
    }

    private static bool IsWritten(HttpStatusCode status) => status == HttpStatusCode.NoContent;

    private Task<HttpStatusCode[]> PutAllAsync() => Task.WhenAll(Enumerable.Range(0, Keys).Select(async _ =>
    {
        using var value = new StringContent("v");
        using var answer = await _http.PutAsync(new Uri(_cluster.FrontDoor, $"/v1/buckets/b/keys/{Guid.NewGuid()}?w=1"), value);
        return answer.StatusCode;
    }));

    private async Task<bool> HasCoordinatedAsync(int node) =>
        CoordinatedPuts().IsMatch(await _http.GetStringAsync(new Uri(_cluster.UrlOf(node), "/metrics")));

    [GeneratedRegex("""^kv_request_duration_seconds_count\{kv_operation="put",kv_outcome="ok"[^}]*\} [1-9]""", RegexOptions.Multiline)]
    private static partial Regex CoordinatedPuts();
}

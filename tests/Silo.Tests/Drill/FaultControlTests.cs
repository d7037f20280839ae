using System.Diagnostics;
using System.Net;
using System.Text.Json;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Commands.Up;
using OrleansKv.Node.Stores;
using OrleansKv.Silo.Up;
using OrleansKv.Tool.Drill;

namespace OrleansKv.Drill;

/// <summary>The faults of <c>kv up --faults</c>, over its loopback control. Each test leaves the cluster whole.</summary>
public sealed class FaultControlTests(FaultControlTests.RunningCluster running) : IClassFixture<FaultControlTests.RunningCluster>
{
    private HttpClient Http => running.Http;

    [Fact]
    public async Task Without_the_flag_every_fault_but_kills_is_refused()
    {
        await using var up = await UpApplication.StartAsync(new UpSettings(1, 0, StoreSettings.Memory), CancellationToken.None);
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        foreach (var fault in new[] { "pause", "resume", "cut", "heal", "wipe" })
        {
            Assert.Equal(HttpStatusCode.Forbidden, await ControlAsync(http, "node-1", fault));
            Assert.Equal(HttpStatusCode.Forbidden, await ControlAsync(http, "node-9", fault));
        }
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync(http, "node-1", "kill"));
    }

    [Theory]
    [InlineData("pause", "resume")]
    [InlineData("cut", "heal")]
    [Trait("Part", "long")]
    public async Task A_node_that_is_paused_or_cut_off_is_missed_by_the_others_and_not_by_clients(string fault, string end)
    {
        await WaitUntilWholeAsync();
        Assert.Equal(HttpStatusCode.Conflict, await ControlAsync("node-2", end));
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync("node-2", fault));
        Assert.Equal(HttpStatusCode.Conflict, await ControlAsync("node-2", fault));
        Assert.Equal(HttpStatusCode.NotFound, await ControlAsync("node-9", fault));
        for (var i = 0; i < 12; i++) await PutAsync($"k{i}");
        await WaitForAsync(static state => state is "suspect" or "down");

        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync("node-2", end));
        await WaitForAsync(static state => state == "alive");
        for (var i = 0; i < 12; i++) await PutAsync($"k{i}");
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_paused_node_can_be_killed_and_wiped_and_is_well_when_it_comes_back()
    {
        await WaitUntilWholeAsync();
        await PutAsync("wiped", "?w=all");
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync("node-3", "pause"));
        Assert.Equal(HttpStatusCode.Conflict, await ControlAsync("node-3", "wipe"));
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync("node-3", "kill"));
        Assert.Equal(HttpStatusCode.Conflict, await ControlAsync("node-3", "resume"));
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync("node-3", "wipe"));
        Assert.False(Directory.Exists(Path.Combine(running.Data.FullName, "node-3")));
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync("node-3", "restart"));
        Assert.Equal("wiped", await Http.GetStringAsync("/v1/buckets/b/keys/wiped"));
        await WaitUntilWholeAsync();
        await PutAsync("k", "?w=all");
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_node_whose_process_dies_is_started_again()
    {
        var before = await AddressAsync();
        using (var process = ProcessOf(running.Data, "node-2")) process.Kill();
        using var patience = new CancellationTokenSource(Eventually.Patience);
        for (var i = 0; await AddressAsync() is var address && (address is null || address == before); i++)
        {
            await PutAsync($"meanwhile{i}");
            patience.Token.ThrowIfCancellationRequested();
        }
        await WaitForAsync(static state => state == "alive");

        async Task<string?> AddressAsync() =>
            (await NodesAsync(CancellationToken.None)).GetProperty("nodes").EnumerateArray().Single(static node => node.GetProperty("node").GetString() == "node-2").TryGetProperty("address", out var address)
                ? address.GetString()
                : null;
    }

    /// <summary>The process that holds the lock of a node's store.</summary>
    private static Process ProcessOf(DirectoryInfo data, string node) => Process.GetProcessesByName("dotnet").Single(process =>
    {
        try
        {
            var files = new DirectoryInfo($"/proc/{process.Id}/fd").GetFiles();
            return files.Any(file => file.LinkTarget == Path.Combine(data.FullName, node, "lock"));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // It has ended meanwhile, or belongs to another user.
            return false;
        }
    });

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_cluster_stops_in_order_while_a_node_is_paused_and_another_one_cut_off()
    {
        using var data = new DataDirectory();
        var up = await UpApplication.StartAsync(new UpSettings(3, 0, data.Settings) { HasFaults = true }, CancellationToken.None);
        using var http = new HttpClient { BaseAddress = new Uri(up.Url) };
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync(http, "node-2", "pause"));
        Assert.Equal(HttpStatusCode.NoContent, await ControlAsync(http, "node-3", "cut"));
        await up.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(30));
        // Nobody has the directory any more.
        await data.Settings.CheckUnusedAsync();
    }

    private async Task PutAsync(string key, string query = "")
    {
        var (isWritten, answer) = await TryPutAsync(key, query);
        Assert.True(isWritten, answer);
    }

    private async Task<(bool IsWritten, string Answer)> TryPutAsync(string key, string query)
    {
        using var content = new StringContent(key);
        using var response = await Http.PutAsync($"/v1/buckets/b/keys/{key}{query}", content);
        return (response.StatusCode == HttpStatusCode.NoContent, await response.Content.ReadAsStringAsync());
    }

    /// <summary>
    /// Waits until every node can write to every other one. After an earlier test, the nodes hear one after the other that a node is back.
    /// Each write enters through the front door's next lane, so a retry may reach another node: all lanes must succeed in a row.
    /// </summary>
    private async Task WaitUntilWholeAsync()
    {
        using var patience = new CancellationTokenSource(Eventually.Patience);
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var inARow = 0; inARow < Lanes.ForManyGateways;)
        {
            inARow = (await TryPutAsync($"whole-{Guid.NewGuid():N}", "?w=all")).IsWritten ? inARow + 1 : 0;
            if (inARow == 0) await pause.WaitForNextTickAsync(patience.Token);
        }
    }

    private async Task WaitForAsync(Func<string, bool> isReached)
    {
        using var patience = new CancellationTokenSource(Eventually.Patience);
        using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (true)
        {
            if (isReached(NodeObservation.Read(await NodesAsync(patience.Token)).Single(static node => node.Node == "node-2").State)) return;
            await pause.WaitForNextTickAsync(patience.Token);
        }
    }

    private async Task<JsonElement> NodesAsync(CancellationToken cancellationToken)
    {
        using var answer = JsonDocument.Parse(await Http.GetStringAsync("/v1/cluster/nodes", cancellationToken));
        return answer.RootElement.Clone();
    }

    private Task<HttpStatusCode> ControlAsync(string node, string action) => ControlAsync(Http, node, action);

    private static async Task<HttpStatusCode> ControlAsync(HttpClient http, string node, string action)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"/dev/nodes/{node}/{action}");
        request.Headers.Add(NodeControl.Header, "1");
        using var response = await http.SendAsync(request);
        return response.StatusCode;
    }

    /// <summary>Three nodes, a process each.</summary>
    public sealed class RunningCluster : IAsyncLifetime
    {
        private readonly DataDirectory _data = new();
        private UpApplication? _up;

        internal UpApplication Up => _up!;

        public DirectoryInfo Data => _data.Info;

        public HttpClient Http { get; } = new();

        public async Task InitializeAsync()
        {
            _up = await UpApplication.StartAsync(new UpSettings(3, 0, _data.Settings) { HasFaults = true }, CancellationToken.None);
            Http.BaseAddress = new Uri(_up.Url);
        }

        public async Task DisposeAsync()
        {
            Http.Dispose();
            await _up!.DisposeAsync();
            _data.Dispose();
        }
    }
}

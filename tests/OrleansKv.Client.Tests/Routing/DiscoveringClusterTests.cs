using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Fixtures;
using OrleansKv.Testing;

namespace OrleansKv.Client.Routing;

/// <summary>Discovery among real nodes. <see cref="RoutedClusterTests"/> has the first replica, and a join.</summary>
[Collection(ClientClusters.Name)]
[Trait("Part", "long")]
public sealed class DiscoveringClusterTests
{
    private readonly ConcurrentQueue<Uri> _reached = new();
    private readonly RecordingLogger _log = new();

    [Fact]
    public async Task Requests_go_on_without_a_dead_node_and_without_the_seed_and_return_to_a_node_that_is_back()
    {
        await using var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions { Http = true });
        var urls = cluster.Urls;
        await using var client = ClientOf(urls["node-1"]);
        await ReachesAsync(client, urls.Values);

        foreach (var (dead, others) in new[] { ("node-2", new[] { "node-1", "node-3" }), ("node-1", ["node-2", "node-3"]) })
        {
            await cluster.KillAsync(dead);
            await ReachesAsync(client, others.Select(node => urls[node]));
            await client.PutAsync("b", $"without-{dead}", "v"u8.ToArray());
            Assert.Equal(3, (await client.GetBucketAsync("b")).N);
            await cluster.RestartAsync(dead);
            await ReachesAsync(client, urls.Values);
        }
    }

    [Fact]
    public async Task A_URL_that_never_answers_and_a_node_that_advertises_nothing_cost_no_request_and_no_warning()
    {
        // The system completes the connection, and then nothing happens.
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var nowhere = new Uri($"http://{silent.LocalEndpoint}");
        var cluster = new ClientCluster { Advertise = (node, url) => node switch { "Silo_0" => null, "Silo_1" => nowhere, _ => url } };
        await cluster.InitializeAsync();
        try
        {
            await using var client = ClientOf(cluster.Urls["Silo_0"]);
            await Eventually.TrueAsync(
                async () => (await ReachedAsync(client)).SetEquals([cluster.Urls["Silo_2"]])
                    && _log.Entries.Any(static entry => entry.Event.Id == 6013),
                "requests go to the only replica that can be reached, and the log tells of the other");

            Assert.DoesNotContain(nowhere, _reached);
            Assert.DoesNotContain(_log.Entries, static entry => entry.Level >= LogLevel.Warning);
            using var http = new HttpClient { BaseAddress = cluster.Urls["Silo_0"] };
            var members = (await http.GetFromJsonAsync<JsonObject>("/v1/cluster/ring"))!["members"]!.AsArray();
            Assert.Equal(
                [null, $"http://{silent.LocalEndpoint}", $"http://{cluster.Urls["Silo_2"].Authority}"],
                members.OrderBy(static member => (string?)member!["node"]).Select(static member => (string?)member!["url"]));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task A_URL_that_leads_to_a_node_of_the_same_name_in_another_cluster_gets_no_request()
    {
        await using var other = await KvTestCluster.StartAsync(new KvTestClusterOptions { Nodes = 1, Http = true });
        await using var own = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            Nodes = 1,
            Http = true,
            ConfigureNodes = node => node with { AdvertisedUrl = other.Urls["node-1"] },
        });
        await using var client = ClientOf(own.Urls["node-1"]);
        await Eventually.TrueAsync(
            async () => (await ReachedAsync(client)).Count > 0 && _log.Entries.Any(static entry => entry.Event.Id is 6012 or 6013),
            "the URL is checked");

        await ReachedAsync(client);
        Assert.Equal([own.Urls["node-1"]], _reached.Distinct());
        Assert.Contains(_log.Entries, static entry => entry.Message.EndsWith("is not from that node", StringComparison.Ordinal));
    }

    private KvHttpClient ClientOf(Uri seed) => new(
        new KvClientOptions
        {
            ConnectionString = $"Endpoints={seed};DiscoverNodes=true;RingRefresh=00:00:00.2",
            CreateHttpHandler = () => new RecordingHandler(request =>
            {
                if (request.RequestUri!.AbsolutePath.Contains("/keys/", StringComparison.Ordinal))
                    _reached.Enqueue(new Uri(request.RequestUri, "/"));
            }),
        },
        new Logger<KvHttpClient>(new LoggerFactory([_log])));

    private Task ReachesAsync(IKvClient client, IEnumerable<Uri> urls) => Eventually.TrueAsync(
        async () => (await ReachedAsync(client)).SetEquals(urls), $"requests go to {string.Join(", ", urls)}");

    /// <summary>Where reads of many keys are sent. None of them may fail.</summary>
    private async Task<HashSet<Uri>> ReachedAsync(IKvClient client)
    {
        var before = _reached.Count;
        for (var i = 0; i < 20; i++) await client.GetAsync("b", $"k{i}");
        return [.. _reached.Skip(before)];
    }
}

using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Client;

namespace OrleansKv.Cluster;

/// <summary>What requests cost between silos, by Orleans' own counters.</summary>
[Collection(ProcessCollection.Name)]
public sealed partial class ClusterCostTests(ProcessCluster cluster)
{
    private const int Keys = 400;

    /// <summary>
    /// One call more or less for each request would change its cost by a third at least. Within that, what goes between silos anyway is
    /// uneven, and one read in 32 asks all home replicas. On a busy machine more do, for a while: then it is measured again.
    /// </summary>
    private const double Least = 0.8;
    private const double Most = 1.2;

    /// <summary>Calls between silos for a put and a get through a node that has a replica: to the two others, and to one of them.</summary>
    private const double RoutedLeast = 2.7;
    private const double RoutedMost = 3.4;

    [Fact]
    [Trait("Part", "long")]
    public async Task A_put_costs_a_call_to_each_home_replica_elsewhere_and_a_get_to_as_few_as_must_answer_and_no_look_up()
    {
        await cluster.AwaitWholeAsync();
        using var http = new HttpClient { BaseAddress = cluster.UrlOf(1) };
        // Every replica that these keys need is there.
        await PutAsync(http);
        await GetAsync(http);
        var (remote, asked) = await ExpectedAsync(http);

        await AwaitCostAsync(() => PutAsync(http), Least * remote, Most * remote);
        // A node that has just started, and one whose latency is not known yet, have all home replicas asked.
        await AwaitCostAsync(() => GetAsync(http), Least * asked, Most * asked);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_client_that_knows_the_ring_saves_a_call_between_silos_with_every_request()
    {
        await cluster.AwaitWholeAsync();
        var nodes = Enumerable.Range(1, ProcessCluster.Nodes).ToDictionary(static node => $"node-{node}", cluster.UrlOf);
        await using var anywhere = new KvClient(new KvClientOptions { Endpoints = [cluster.UrlOf(1)] });
        await using var listed = new KvClient(new KvClientOptions { Endpoints = [.. nodes.Values] });
        await using var routed = new KvClient(new KvClientOptions { NodeUrls = nodes });
        foreach (var client in new[] { anywhere, listed, routed }) await PutAndGetAsync(client);

        await AwaitCostAsync(() => PutAndGetAsync(routed), RoutedLeast * Keys, RoutedMost * Keys);
        await AwaitCostAsync(() => PutAndGetAsync(listed), RoutedLeast * Keys, RoutedMost * Keys);
        // A coordinator has a replica of the key in three cases of five.
        await AwaitCostAsync(() => PutAndGetAsync(anywhere), 3.7 * Keys, 4.4 * Keys);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_client_of_each_nodes_gateway_saves_it_too()
    {
        await cluster.AwaitWholeAsync();
        var gateways = Enumerable.Range(1, ProcessCluster.Nodes).ToDictionary(static node => $"node-{node}", cluster.GatewayOf);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client => client
            .UseStaticClustering([.. gateways.Values.Select(IPEndPoint.Parse)])
            .Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = ("orleanskv", "orleanskv")));
        builder.Services.AddOrleansKv(options => options with { Orleans = new KvOrleansOptions { Gateways = gateways } });
        using var host = builder.Build();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IKvClient>();
        // The clients of the nodes connect beside the first requests.
        await AwaitCostAsync(() => PutAndGetAsync(client), RoutedLeast * Keys, RoutedMost * Keys);
        await host.StopAsync();
    }

    private static async Task PutAndGetAsync(IKvClient client)
    {
        for (var i = 0; i < Keys; i++)
        {
            await client.PutAsync("hops", $"{i}", new byte[] { 1 }, new KvPutOptions { Context = (await client.GetAsync("hops", $"{i}")).Context });
        }
    }

    /// <summary>Does something again and again until it costs so many requests between silos, and no look-up in a directory on another one.</summary>
    private async Task AwaitCostAsync(Func<Task> work, double least, double most)
    {
        var cost = (Requests: 0.0, LookUps: 0.0);
        try
        {
            await ProcessCluster.EventuallyAsync("the cost", async () => (cost = await CostAsync(work)).Requests >= least && cost.Requests <= most && cost.LookUps == 0);
        }
        catch (TimeoutException)
        {
            Assert.Fail($"It costs {cost.Requests} requests between silos, not {least} to {most}, and {cost.LookUps} look-ups.");
        }
    }

    /// <summary>Counts them beyond what goes between silos in the same time anyway.</summary>
    private async Task<(double Requests, double LookUps)> CostAsync(Func<Task> work)
    {
        var before = await CountAsync();
        var started = TimeProvider.System.GetTimestamp();
        await work();
        var elapsed = TimeProvider.System.GetElapsedTime(started);
        var after = await CountAsync();
        await ProcessCluster.EventuallyAsync("the same time has passed once more", () => Task.FromResult(TimeProvider.System.GetElapsedTime(started) > 2 * elapsed));
        var idle = await CountAsync();
        return ((after.Requests - before.Requests) - (idle.Requests - after.Requests), after.LookUps - before.LookUps);
    }

    /// <summary>How many calls the puts of all keys take from node-1, and how many their gets.</summary>
    private static async Task<(double Remote, double Asked)> ExpectedAsync(HttpClient http)
    {
        var (remote, asked) = (0.0, 0);
        for (var i = 0; i < Keys; i++)
        {
            var located = await http.GetStringAsync($"/v1/cluster/locate/cost/{i}");
            var elsewhere = HomeReplica().Matches(located).Count(static home => home.Groups[1].Value != "node-1");
            remote += elsewhere == 3 ? 3.5 : elsewhere;
            asked += elsewhere - 1;
        }

        return (remote, asked);
    }

    private async Task<(double Requests, double LookUps)> CountAsync()
    {
        var (requests, lookUps) = (0.0, 0.0);
        for (var node = 1; node <= ProcessCluster.Nodes; node++)
        {
            using var http = new HttpClient { BaseAddress = cluster.UrlOf(node) };
            foreach (var line in (await http.GetStringAsync("/metrics")).Split('\n'))
            {
                if (SentRequests().Match(line) is { Success: true } sent) requests += Value(sent);
                // A call and its reply are two one-way messages. A mint on another node has two replies, and counts as 1.5 calls.
                if (SentOneWay().Match(line) is { Success: true } oneWay) requests += Value(oneWay) / 2;
                if (RemoteLookUps().Match(line) is { Success: true } lookUp) lookUps += Value(lookUp);
            }
        }

        return (requests, lookUps);
    }

    private static double Value(Match match) => double.Parse(match.Groups["value"].Value, CultureInfo.InvariantCulture);

    private static async Task PutAsync(HttpClient http)
    {
        for (var i = 0; i < Keys; i++)
        {
            using var answer = await http.PutAsync($"/v1/buckets/cost/keys/{i}", new ByteArrayContent([1]));
            answer.EnsureSuccessStatusCode();
        }
    }

    private static async Task GetAsync(HttpClient http)
    {
        for (var i = 0; i < Keys; i++)
        {
            using var answer = await http.GetAsync($"/v1/buckets/cost/keys/{i}");
            // Written twice without a context: siblings.
            Assert.True((int)answer.StatusCode is 200 or 300);
        }
    }

    [GeneratedRegex("""^orleans_messaging_sent_messages_size_bytes_count\{(?=[^}]*ConnectionDirection="SiloToSilo")(?=[^}]*MessageDirection="Request")[^}]*\} (?<value>\S+)""")]
    private static partial Regex SentRequests();

    [GeneratedRegex("""^orleans_messaging_sent_messages_size_bytes_count\{(?=[^}]*MessageDirection="OneWay")[^}]*\} (?<value>\S+)""")]
    private static partial Regex SentOneWay();

    [GeneratedRegex("""^orleans_directory_lookups_remote_sent_total\{[^}]*\} (?<value>\S+)""")]
    private static partial Regex RemoteLookUps();

    [GeneratedRegex("""\{"node":"([^"]+)"[^}]*"isHome":true""")]
    private static partial Regex HomeReplica();
}

using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;
using ZiggyCreatures.Caching.Fusion;

namespace OrleansKv.Redis.Clients;

/// <summary>Two servers with the libraries' own backplanes. In the collection, so that no other test starves the clusters.</summary>
[Collection(RedisCluster.Name)]
public sealed class BackplaneTests
{
    private const int Messages = 500;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Part", "long")]
    public async Task SignalR_reaches_the_clients_of_another_server_in_order_before_and_after_a_node_is_killed(int killed)
    {
        await using var cluster = await RedisCluster.StartAsync(3);
        await using WebApplication sender = await StartHubAsync(cluster, 0), receiver = await StartHubAsync(cluster, 1);
        var (hub, heard) = (sender.Services.GetRequiredService<IHubContext<NewsHub>>(), new ConcurrentQueue<string>());
        await using var client = new HubConnectionBuilder().WithUrl($"{receiver.Urls.Single()}/news").Build();
        using var listening = client.On<string>("news", heard.Enqueue);
        await client.StartAsync();
        await client.InvokeAsync(nameof(NewsHub.JoinAsync), "room");

        await SendAllAsync("before");
        Assert.True(await cluster.Up.Cluster.KillAsync($"node-{killed + 1}"));
        // Delivery is at most once, so messages are lost while a server moves to another node.
        foreach (var (i, target) in Targets().Index())
        {
            await Eventually.TrueAsync(
                async () => await TryAsync(() => target.SendAsync("news", $"probe {i}")) && heard.Contains($"probe {i}"),
                "the servers have failed over");
        }

        await SendAllAsync("after");

        IClientProxy[] Targets() => [hub.Clients.All, hub.Clients.Group("room"), hub.Clients.Client(client.ConnectionId!)];

        async Task SendAllAsync(string phase)
        {
            foreach (var (i, target) in Targets().Index())
            {
                string[] sent = [.. Enumerable.Range(0, Messages).Select(number => $"{phase} {i} {number}")];
                await Task.WhenAll(sent.Select(text => target.SendAsync("news", text)));
                await Eventually.TrueAsync(() => Task.FromResult(heard.Contains(sent[^1])), $"the last message {phase} has arrived");
                Assert.Equal(sent, heard.Where(text => text.StartsWith($"{phase} {i} ", StringComparison.Ordinal)));
            }
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Part", "long")]
    public async Task FusionCache_updates_the_memory_of_another_server_before_and_after_a_node_is_killed(int killed)
    {
        await using var cluster = await RedisCluster.StartAsync(3);
        await using ServiceProvider first = CacheOf(cluster, 0), second = CacheOf(cluster, 1);
        var (writer, reader) = (first.GetRequiredService<IFusionCache>(), second.GetRequiredService<IFusionCache>());

        await ShareAsync("tea");
        Assert.True(await cluster.Up.Cluster.KillAsync($"node-{killed + 1}"));
        await ShareAsync("jam");

        async Task ShareAsync(string key)
        {
            var probes = new List<string>();
            // A value that the reader holds in memory changes only by a message.
            await Eventually.TrueAsync(async () =>
            {
                var probe = RedisCluster.NewKey();
                await reader.GetOrSetAsync(probe, 0);
                await writer.SetAsync(probe, 1);
                probes.Add(probe);
                foreach (var each in probes)
                    if (await reader.GetOrDefaultAsync<int>(each) == 1) return true;
                return false;
            }, "both servers are connected");
            for (var price = 1; price <= 20; price++)
            {
                await writer.SetAsync(key, price);
                await Eventually.TrueAsync(async () => await reader.GetOrDefaultAsync<int>(key) == price, $"the reader has {price}");
            }

            await writer.RemoveAsync(key);
            await Eventually.TrueAsync(async () => !(await reader.TryGetAsync<int>(key)).HasValue, "the reader has dropped the key");
        }
    }

    /// <summary>All endpoints, with one of them first.</summary>
    private static string ConfigurationOf(RedisCluster cluster, int first) =>
        $"{cluster.ConfigurationOf(first)},127.0.0.1:{cluster.PortOf((first + 1) % 3)},127.0.0.1:{cluster.PortOf((first + 2) % 3)}";

    private static async Task<WebApplication> StartHubAsync(RedisCluster cluster, int node)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Services.AddSignalR().AddStackExchangeRedis(ConfigurationOf(cluster, node));
        var application = builder.Build();
        application.MapHub<NewsHub>("/news");
        await application.StartAsync();
        return application;
    }

    private static ServiceProvider CacheOf(RedisCluster cluster, int node)
    {
        var services = new ServiceCollection().AddStackExchangeRedisCache(cache => cache.Configuration = ConfigurationOf(cluster, node));
        services.AddFusionCache().WithDefaultEntryOptions(static entry => entry.Duration = TimeSpan.FromHours(1))
            .WithSystemTextJsonSerializer().WithRegisteredDistributedCache()
            .WithStackExchangeRedisBackplane(backplane => backplane.Configuration = ConfigurationOf(cluster, node));
        return services.BuildServiceProvider();
    }

    private static async Task<bool> TryAsync(Func<Task> send)
    {
        try
        {
            await send();
            return true;
        }
        catch (Exception exception) when (exception is RedisConnectionException or RedisTimeoutException)
        {
            return false;
        }
    }

    public sealed class NewsHub : Hub
    {
        public Task JoinAsync(string group) => Groups.AddToGroupAsync(Context.ConnectionId, group);
    }
}

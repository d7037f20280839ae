using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using OrleansKv.Security;

namespace OrleansKv.Seeds;

/// <summary>
/// Finds gateways for an Orleans client. It asks the gateways that it has and the seeds, and then the nodes that those name. Only a
/// gateway that has answered is listed, so in a split the client uses its own side.
/// </summary>
internal sealed class SeedGateways(Seed[] seeds, string clusterId, AddressWire wire) : IGatewayListProvider
{
    /// <summary>A client of a large cluster needs no connection to every node.</summary>
    public const int MaxGateways = 32;

    public static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(5);

    private readonly AddressMessage _request = new(new ClusterIdentity(clusterId));
    private volatile IPEndPoint[] _gateways = [];
    private volatile string? _cluster;

    public TimeSpan MaxStaleness => RefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <exception cref="SiloUnavailableException">No gateway has answered. Orleans keeps the list that it has.</exception>
    public async Task<IList<Uri>> GetGateways()
    {
        var known = _gateways;
        var asked = new ConcurrentDictionary<IPEndPoint, AddressMessage?>();
        var failures = new ConcurrentQueue<string>();
        await Task.WhenAll([.. known.Select(AskAsync), .. seeds.Select(AskSeedAsync)]);

        var serving = asked.Where(static each => each.Value?.Sender is { State: ProcessState.Running } at && at.Gateway.Equals(each.Key))
            .OrderByDescending(each => known.Contains(each.Key)).Take(MaxGateways).ToList();
        if (serving.Count == 0) throw new SiloUnavailableException($"No node serves clients. {string.Join(' ', failures.Take(3))}");
        // A seed may belong to another cluster. The client stays with the cluster that it has, or else takes the largest.
        var cluster = serving.Where(static each => each.Value!.Card?.Cluster is not null).GroupBy(static each => each.Value!.Card!.Cluster)
            .MaxBy(nodes => (nodes.Key == _cluster, nodes.Count()))?.Key;
        serving.RemoveAll(each => (each.Value!.Card?.Cluster ?? cluster) != cluster);
        _cluster = cluster ?? _cluster;
        _gateways = [.. serving.Select(static each => each.Key)];
        // A node that is cut off from all others meets no quorum.
        if (serving.Exists(static each => !each.Value!.IsAlone)) serving.RemoveAll(static each => each.Value!.IsAlone);
        return [.. serving.Select(static each => each.Key.ToGatewayUri())];

        Task AskSeedAsync(Seed seed) => TryAsync(seed, async () =>
        {
            using var overdue = new CancellationTokenSource(AddressWire.Timeout);
            await Task.WhenAll((await seed.ResolveAsync(overdue.Token)).Select(AskAsync));
        });

        Task AskAsync(IPEndPoint target) => !asked.TryAdd(target, null) ? Task.CompletedTask : TryAsync(target, async () =>
        {
            var reply = asked[target] = await wire.AskAsync(target, _request, CancellationToken.None);
            if (reply.Refusal is { } refusal) throw new IOException(refusal);
            var named = reply.Addresses.Where(node => node == reply.Sender || asked.Count < MaxGateways + seeds.Length);
            await Task.WhenAll(named.Select(node => AskAsync(node.Gateway)));
        });

        async Task TryAsync(object target, Func<Task> ask)
        {
            try
            {
                await ask();
            }
            catch (Exception exception) when (AddressWire.IsFailure(exception))
            {
                failures.Enqueue($"{target}: {AddressWire.ReasonOf(exception)}");
            }
        }
    }
}

/// <summary>Connects an Orleans client to a cluster whose nodes use seeds.</summary>
public static class KvSeedsExtensions
{
    internal const int DefaultGatewayPort = 30_000;

    /// <summary>
    /// Has the client find gateways through seed nodes. It follows nodes that come, go or move, and uses only those that it reaches.
    /// </summary>
    /// <param name="client">The client. Its cluster id must be that of the nodes.</param>
    /// <param name="seeds">Some nodes, as <c>host[:port],...</c>. The port is a gateway port, 30000 by default, or a silo port.</param>
    /// <exception cref="ArgumentException">The seeds are not of that form.</exception>
    public static IClientBuilder UseKvSeeds(this IClientBuilder client, string seeds)
    {
        var parsed = Seed.ParseAll(seeds, DefaultGatewayPort, nameof(seeds));
        client.Services.AddSingleton<IGatewayListProvider>(services => new SeedGateways(
            parsed,
            services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId,
            new AddressWire(services, builder => services.GetService<ClusterTls>()?.AddTo(builder, isServer: false))));
        return client.Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = SeedGateways.RefreshPeriod);
    }
}

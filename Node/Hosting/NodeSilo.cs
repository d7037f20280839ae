using OrleansKv.Admission.Memory;
using OrleansKv.Hosting;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Node.Hosting;

/// <summary>What every silo of this program is set up with, in whichever process it runs.</summary>
internal static class NodeSilo
{
    private const long AddressBytes = 64;

    /// <summary>Sets a silo's names and ports, and what happens when Orleans gives the silo up.</summary>
    /// <remarks><paramref name="end"/>: ends the node; it is given the reason.</remarks>
    public static void Configure(ISiloBuilder silo, (string ClusterId, string ServiceId) cluster, string name, Action<EndpointOptions> endpoints, Action<string> end)
    {
        silo.Configure<ClusterOptions>(options => (options.ClusterId, options.ServiceId) = cluster);
        silo.Configure<SiloOptions>(options => options.SiloName = name);
        silo.Configure(endpoints);
        // By default Orleans reserves 19 MB for the addresses of a million grains. Each full garbage collection reads those tables, also
        // after their silo has stopped. A node calls a few grains for each key range and each node.
        silo.Services.AddOptions<GrainDirectoryOptions>().Configure<KvNodeOptions>(static (grains, node) =>
            grains.CacheSize = (int)(ProcessMemory.Limit(AddressBytes * AddressesFor(node.Ring.KeyRanges)) / AddressBytes));
        // Orleans would abandon an activation after 30 s, and begin another beside it. On a starved machine, the start would fail.
        silo.Configure<GrainCollectionOptions>(static grains => grains.ActivationTimeout = TimeSpan.FromDays(1));
        silo.Services.AddSingleton<IFatalErrorHandler>(new NodeEnd(end));
    }

    /// <summary>Sets the addresses of a silo that is reached from this machine alone.</summary>
    public static void OnLoopback(EndpointOptions endpoints, int siloPort, int gatewayPort) =>
        (endpoints.AdvertisedIPAddress, endpoints.SiloPort, endpoints.GatewayPort) = (IPAddress.Loopback, siloPort, gatewayPort);

    private static int AddressesFor(int keyRanges) => 8_192 + (16 * keyRanges);

    /// <summary>Orleans ends the whole process when the other silos have declared this one dead. Here whoever runs the node decides.</summary>
    private sealed class NodeEnd(Action<string> end) : IFatalErrorHandler
    {
        public bool IsUnexpected(Exception exception) => true;

        public void OnFatalException(object? sender, string? context, Exception? exception) => end(exception is null
            ? "The other nodes had declared it dead, as they do with one that stood still or was cut off for long."
            : $"Its silo failed: {exception.GetType().Name}: {exception.Message}");
    }
}

/// <summary>The life of a node that somebody else starts and stops: signals such as Ctrl-C, which reach all that run in a terminal, are for that one alone.</summary>
internal sealed class LedLifetime : IHostLifetime
{
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

/// <summary>Tells when a node that was away may get requests again: it takes the place of a load balancer's health check.</summary>
internal static class NodeReadiness
{
    /// <summary>A node that is not ready after so long is let in all the same: its answers then tell what is wrong.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Waits until a node sees a majority of the members, or the patience is at its end.</summary>
    public static async Task WaitAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        var (ring, states) = (services.GetRequiredService<CurrentRing>(), services.GetRequiredService<IMemberStates>());
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(Patience);
        while (!SeesMajority() && !patience.IsCancellationRequested)
            await Task.Delay(CheckInterval, patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        bool SeesMajority()
        {
            var members = ring.Snapshot.Ring.Members;
            return members.Count(member => states.IsReachable(member.Node)) * 2 > members.Length;
        }
    }
}

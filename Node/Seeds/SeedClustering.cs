using Orleans.Timers;
using OrleansKv.Hosting;
using OrleansKv.Logging;
using OrleansKv.Seeds;
using OrleansKv.Services.Rebalancing;
using OrleansKv.Topology;

namespace OrleansKv.Node.Seeds;

/// <summary>Has a silo find the others through seeds, with no table that they share.</summary>
internal static class SeedClustering
{
    /// <summary>Call it after TLS and other connection middleware were added: address exchanges run inside them.</summary>
    /// <remarks><paramref name="endDuplicate"/>: ends a node whose name turns out to be in use; it is given the reason.</remarks>
    public static void AddTo(ISiloBuilder silo, Func<IServiceProvider, ISeedSource> source, Action<string> endDuplicate)
    {
        silo.Configure<ClusterMembershipOptions>(static membership =>
        {
            // The gossip grain alone says who is up. Orleans sends no probes, casts no votes and passes no table on.
            (membership.LivenessEnabled, membership.UseLivenessGossip, membership.NumProbedSilos) = (false, false, 0);
            membership.IAmAliveTablePublishTimeout = TimeSpan.FromHours(1);
        });
        // No grain is placed by load. Each silo would send its statistics to every other one each second.
        silo.Configure<DeploymentLoadPublisherOptions>(static load => load.DeploymentLoadPublisherRefreshTime = TimeSpan.FromHours(1));
        silo.Configure<SiloConnectionOptions>(static connections =>
        {
            connections.ConfigureGatewayInboundConnection(static builder => Answer(builder, isSiloPort: false));
            connections.ConfigureSiloOutboundConnection(
                static builder => StaleConnections.AddTo(builder, builder.ApplicationServices.GetRequiredService<NodeMembershipTable>()));
        });
        // Behind the authentication of peers.
        silo.Services.PostConfigure<SiloConnectionOptions>(static connections =>
            connections.ConfigureSiloInboundConnection(static builder => Answer(builder, isSiloPort: true)));
        silo.Services.AddSingleton(source).AddSingleton(IdentityOf).AddSingleton(TableOf);
        silo.Services.AddSingleton<AddressExchange>().LogSparingly<AddressExchange>().LogSparingly<NodeDiscovery>();
        silo.Services.AddSingleton<IMembershipTable>(static services => services.GetRequiredService<NodeMembershipTable>());
        silo.Services.AddSingleton<IReminderRegistry>(static services => services.GetRequiredService<NodeReminders>());
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            services => ActivatorUtilities.CreateInstance<NodeDiscovery>(services, endDuplicate));
    }

    private static void Answer(IConnectionBuilder builder, bool isSiloPort)
    {
        var exchange = builder.ApplicationServices.GetRequiredService<AddressExchange>();
        builder.Use(next => connection =>
            AddressWire.AnswerAsync(connection, next, request => exchange.AnswerAsync(request, connection, isSiloPort)));
    }

    private static ClusterIdentity IdentityOf(IServiceProvider services)
    {
        var founders = services.GetRequiredService<KvNodeOptions>().Members.Select(static member => member.Node);
        var hash = AddressBook.HashOf([services.GetRequiredService<ISeedSource>().Scope, .. founders.Order(StringComparer.Ordinal)]);
        return new ClusterIdentity(services.GetRequiredService<ILocalSiloDetails>().ClusterId, hash, NodeFormat.Version);
    }

    private static NodeMembershipTable TableOf(IServiceProvider services)
    {
        var (silo, time) = (services.GetRequiredService<ILocalSiloDetails>(), services.GetRequiredService<TimeProvider>());
        var own = new NodeAddress(
            silo.Name, silo.SiloAddress.Endpoint.ToString(), silo.SiloAddress.Generation, silo.GatewayAddress.Endpoint.Port,
            time.GetUtcNow().ToUnixTimeMilliseconds(), ProcessState.Starting);
        // Orleans compares the rows' times with the machine's clock.
        return new NodeMembershipTable(new AddressBook(own), TimeProvider.System);
    }
}

/// <summary>
/// Closes an outgoing connection when a new process appears at its address. A call to a killed node can reach the restarted one first.
/// Orleans then uses that connection for both, and closes it 10 s after the old one counts as dead, which loses replies under load.
/// </summary>
internal static class StaleConnections
{
    public static void AddTo(IConnectionBuilder builder, NodeMembershipTable table) => builder.Use(next => async connection =>
    {
        if (!AddressWire.IsExchange(connection)) table.ProcessAppeared += Close;
        try
        {
            await next(connection);
        }
        finally
        {
            table.ProcessAppeared -= Close;
        }

        void Close(IPEndPoint address)
        {
            if (address.Equals(connection.RemoteEndPoint)) connection.Abort(new ConnectionAbortedException("The node has restarted."));
        }
    });
}

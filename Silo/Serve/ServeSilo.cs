using System.Net;
using Orleans.Configuration;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Hosting;
using OrleansKv.Security;
using OrleansKv.Silo.Nodes;
using OrleansKv.Silo.Serve.Sockets;
using OrleansKv.Silo.Tables;
using OrleansKv.Storage.Files;

namespace OrleansKv.Silo.Serve;

/// <summary>The silo of a node that is a process of its own.</summary>
internal static class ServeSilo
{
    private const string Npgsql = "Npgsql";

    /// <summary>Makes the application a node.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="settings">The node's settings.</param>
    /// <param name="network">What its connections go through; null: nothing.</param>
    /// <param name="end">Ends the process; it is given the reason.</param>
    /// <exception cref="ArgumentException">An address cannot be used; the message names it.</exception>
    /// <exception cref="IOException">The directory that it shares with others cannot be used.</exception>
    public static void Add(WebApplicationBuilder builder, ServeSettings settings, SeverableNetwork? network, Action<string> end)
    {
        var advertised = ServeConfiguration.Resolve(settings.Node.AdvertisedAddress);
        builder.UseOrleans(silo =>
        {
            NodeSilo.Configure(silo, (settings.ClusterId, settings.ServiceId), settings.Node.Name, endpoints => Configure(endpoints, settings.Node, advertised), end);
            DirectSockets.AddTo(silo);
            network?.AddTo(silo);
            if (settings.Tls is { } tls) silo.UseKvTls(tls);
            if (settings.Clustering.Kind == SiloClustering.Localhost) AddTables(silo, settings, network);
            else AddDatabase(silo, settings.Clustering);
            NodeReminders.AddTo(silo);
            silo.AddOrleansKv(ServeConfiguration.NodeOptions(settings));
            silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, NodeFormatCheck>();
            ServeConfiguration.Store(settings.Store).Use(silo, new SystemStoreDirectory(settings.Store.Directory));
        });
    }

    private static void Configure(EndpointOptions endpoints, NodeSettings node, IPAddress advertised)
    {
        var bind = IPAddress.Parse(node.BindAddress);
        endpoints.AdvertisedIPAddress = advertised;
        endpoints.SiloPort = node.SiloPort;
        endpoints.GatewayPort = node.GatewayPort;
        endpoints.SiloListeningEndpoint = new IPEndPoint(bind, node.SiloPort);
        endpoints.GatewayListeningEndpoint = new IPEndPoint(bind, node.GatewayPort);
    }

    /// <summary>Who is cut off from the others does not reach what they share either: it would declare them dead.</summary>
    private static void AddTables(ISiloBuilder silo, ServeSettings settings, SeverableNetwork? network)
    {
        var tables = new SiloTables(settings.Clustering.Directory ?? SiloTables.DirectoryOf(settings.ClusterId, settings.Clustering.PrimaryPort));
        if (network is not null) tables.Access.Allowed = () => network.Whole;
        tables.AddTo(silo);
    }

    private static void AddDatabase(ISiloBuilder silo, ServeClusteringSettings clustering)
    {
        var connection = ClusteringDatabase.ForOrleans(clustering.ConnectionString!);
        silo.UseAdoNetClustering(options => (options.Invariant, options.ConnectionString) = (Npgsql, connection));
        silo.UseAdoNetReminderService(options => (options.Invariant, options.ConnectionString) = (Npgsql, connection));
        // For grains of applications that share the silos: the store's own grains keep their states in the node's store.
        silo.AddAdoNetGrainStorageAsDefault(options => (options.Invariant, options.ConnectionString) = (Npgsql, connection));
    }
}

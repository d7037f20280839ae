using System.Net;
using Orleans.Configuration;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Configuration;
using OrleansKv.Logging;
using OrleansKv.Security;
using OrleansKv.Seeds;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>How this application reaches the cluster from a process of its own.</summary>
internal static class OrleansClientComposition
{
    /// <summary>How long to wait before the gateways are tried again.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    /// <summary>How soon silos that have come, or gone, are known.</summary>
    private static readonly TimeSpan RefreshPeriod = TimeSpan.FromSeconds(5);

    /// <summary>Adds the Orleans client.</summary>
    /// <exception cref="ArgumentException">A gateway cannot be used; the message names it.</exception>
    public static void Add(WebApplicationBuilder builder, FrontDoorSettings settings)
    {
        IPEndPoint[] gateways = [.. settings.Gateways.SelectMany(FrontDoorConfiguration.Resolve)];
        builder.UseOrleansClient(client =>
        {
            client.Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (settings.ClusterId, settings.ServiceId));
            client.Configure<ClientMessagingOptions>(static messaging => messaging.MaxMessageBodySize = MessageSize.Most);
            client.Configure<GatewayOptions>(options => options.GatewayListRefreshPeriod = RefreshPeriod);
            if (settings.Clustering.Kind == GatewayList.AdoNet)
                client.UseAdoNetClustering(options => (options.Invariant, options.ConnectionString) = ("Npgsql", ClusteringDatabase.ForOrleans(settings.Clustering.ConnectionString!)));
            else if (settings.Clustering.Kind == GatewayList.Seeds)
                client.UseKvSeeds(settings.Clustering.Seeds!);
            else
                client.UseStaticClustering(gateways.Length > 0 ? gateways : [new IPEndPoint(IPAddress.Loopback, EndpointOptions.DEFAULT_GATEWAY_PORT)]);
            if (settings.Tls is { } tls) client.UseKvTls(tls);
            client.Services.LogSparingly<GatewayRetry>();
            client.Services.AddSingleton<IClientConnectionRetryFilter>(services =>
                new GatewayRetry(RetryDelay, services.GetRequiredService<ILogger<GatewayRetry>>()));
        });
    }

    /// <summary>Waits for a cluster that is not there yet, until the process is told to stop.</summary>
    private sealed class GatewayRetry(TimeSpan delay, ILogger<GatewayRetry> logger) : IClientConnectionRetryFilter
    {
        /// <summary>Nodes that are started together with this front door are there by then.</summary>
        private const int QuietAttempts = 5;

        private int _attempts;

        public async Task<bool> ShouldRetryConnectionAttempt(Exception exception, CancellationToken cancellationToken)
        {
            logger.GatewaysUnreachable(++_attempts > QuietAttempts ? LogLevel.Warning : LogLevel.Information, exception.Message, delay);
            await Task.Delay(delay, cancellationToken);
            return true;
        }
    }
}

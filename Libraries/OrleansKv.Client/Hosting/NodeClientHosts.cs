using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using OrleansKv.Client.Http;
using OrleansKv.Client.OverOrleans;
using OrleansKv.Client.Telemetry;
using OrleansKv.Client.Transport;
using OrleansKv.Configuration;
using OrleansKv.Security;

namespace OrleansKv.Client.Hosting;

/// <summary>An Orleans client for each node that has a gateway: each knows that gateway alone, so that its calls come in there. Made when first asked for, and connected beside the requests.</summary>
internal sealed class NodeClientHosts(KvOrleansOptions options, ILogger logger) : IKvNodeClients, IAsyncDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    /// <summary>How long a request waits for the first client.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(4);

    private readonly ConcurrentDictionary<string, Lazy<NodeClient>> _clients = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private int _disposals;

    public IGrainFactory? Find(string node)
    {
        if (_stopping.IsCancellationRequested || !options.Gateways.TryGetValue(node, out var gateway))
            return null;
        return _clients.GetOrAdd(node, name => new Lazy<NodeClient>(() => Begin(name, gateway))).Value.Grains;
    }

    /// <summary>The nodes that have a gateway.</summary>
    public ImmutableArray<string> Nodes { get; } = [.. options.Gateways.Keys];

    /// <summary>The client of any node, once one is connected; null when none is in time.</summary>
    public async Task<IGrainFactory?> AnyAsync(CancellationToken cancellationToken)
    {
        if (Connected() is { } connected)
            return connected;
        if (_stopping.IsCancellationRequested)
            return null;
        Task first = Task.WhenAny(_clients.Values.Select(static client => client.Value.Connecting));
        await first.WaitAsync(ConnectTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return Connected();

        // All are asked for, so that all begin to connect.
        IGrainFactory? Connected() => Nodes.Select(Find).ToArray().FirstOrDefault(static client => client is not null);
    }

    /// <summary>A container disposes of what it hands out under two types twice.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Increment(ref _disposals) > 1)
            return;
        await _stopping.CancelAsync();
        foreach (var client in _clients.Values)
            await client.Value.Connecting;
        foreach (var client in _clients.Values)
        {
            if (client.Value.Host is not { } host)
                continue;
            await host.StopAsync(CancellationToken.None);
            host.Dispose();
        }
        _stopping.Dispose();
    }

    private NodeClient Begin(string node, string gateway)
    {
        var client = new NodeClient();
        client.Connecting = Task.Run(() => ConnectAsync(client, node, gateway));
        return client;
    }

    private async Task ConnectAsync(NodeClient client, string node, string gateway)
    {
        while (!_stopping.IsCancellationRequested)
        {
            IHost? host = null;
            try
            {
                host = Build(await ResolveAsync(gateway));
                await host.StartAsync(_stopping.Token);
                client.Grains = host.Services.GetRequiredService<IClusterClient>();
                client.Host = host;
                return;
            }
            catch (Exception exception)
            {
                host?.Dispose();
                if (_stopping.IsCancellationRequested)
                    return;
                logger.NodeNotConnected(exception, node, RetryDelay);
            }
            await Task.Delay(RetryDelay, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private IHost Build(IPEndPoint gateway)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.UseOrleansClient(client =>
        {
            client.UseStaticClustering(gateway);
            client.Configure<ClientMessagingOptions>(static messaging => messaging.MaxMessageBodySize = MessageSize.Most);
            client.Configure<ClusterOptions>(cluster => (cluster.ClusterId, cluster.ServiceId) = (options.ClusterId, options.ServiceId));
            if (options.Tls is { } tls) client.UseKvTls(tls, logger);
        });
        return builder.Build();
    }

    private async Task<IPEndPoint> ResolveAsync(string gateway)
    {
        if (!Gateway.TryParse(gateway, out var host, out var port))
            throw new FormatException($"'{gateway}' is not host:port.");
        var addresses = await Dns.GetHostAddressesAsync(host, _stopping.Token);
        return new IPEndPoint(addresses[0], port);
    }

    /// <summary>A node's client, connected or not yet.</summary>
    private sealed class NodeClient
    {
        private volatile IGrainFactory? _grains;

        public IGrainFactory? Grains { get => _grains; set => _grains = value; }

        public IHost? Host { get; set; }

        public Task Connecting { get; set; } = Task.CompletedTask;
    }
}

/// <summary>Chooses the transport.</summary>
internal static class TransportComposition
{
    /// <exception cref="ArgumentException">A setting is out of its bounds, or there is no Orleans client where one is needed.</exception>
    public static IKvTransport Create(KvClientOptions options, IGrainFactory? grains, IKvNodeClients? nodes, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (options.Orleans is not { } orleans)
            return new HttpTransport(options);
        if (grains is null && orleans.Gateways.Count == 0)
            throw new ArgumentException("KvClientOptions.Orleans is set, but the application has no Orleans client: add one, name the nodes' gateways, or leave it out to use HTTP.", nameof(grains));
        if (grains is not null && (nodes is not null || orleans.Gateways.Count == 0))
        {
            return orleans.Tls is null
                ? new OrleansTransport(grains, nodes, owned: null, options.AccessKey)
                : throw new ArgumentException(
                    "KvClientOptions.Orleans.Tls is set, but the application's own Orleans client is used: "
                    + "call UseKvTls where that is set up, and leave Tls out.",
                    nameof(options));
        }

        if (orleans.Tls is { } tls)
            ClusterTls.Read(tls);
        var clients = new NodeClientHosts(orleans with { }, logger);
        return new OrleansTransport(grains, clients, clients, options.AccessKey);
    }
}

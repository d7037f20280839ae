using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Logging;
using OrleansKv.Security;
using OrleansKv.Seeds;
using OrleansKv.Topology.Identity;

namespace OrleansKv.Services.Access.Silos;

/// <summary>
/// Guards the connections between silos that have no mutual TLS.
/// <list type="number">
/// <item>Orleans gets a connection, in either direction, only while <see cref="PeerTrust"/> admits the other side.</item>
/// <item>Nodes of this release always make the <see cref="PeerHandshake"/>, so their connections stay when proof becomes required.</item>
/// <item>An address exchange passes without proof, because clients make it too. Its handler asks <see cref="RefusalOf"/>.</item>
/// </list>
/// </summary>
internal sealed class PeerGuard
{
    private const string WayOut = "Give it the members' key in Kv:Access:AdminKey, or the former one in Kv:Access:PeerKey. If they have "
        + "none configured, give it a non-expiring administrator's key that was created at feature level 3.";
    private const string Stranger = $"The cluster has access keys, and the node has proved none of its secrets. {WayOut}";
    private const string Unproven = "The cluster has access keys, and the node offers no proof that it belongs. Feature level 3 needs "
        + "a release after 0.3.0: upgrade it.";
    private const string Relayed = "The connection does not lead directly to the node's advertised address.";

    /// <summary>The key of an exchange's item: why the caller is no node of the cluster.</summary>
    private static readonly object RefusalItem = new();

    private readonly ConcurrentDictionary<ConnectionContext, ImmutableArray<string>> _open = new();
    private readonly PeerTrust _trust;
    private readonly NodeKeys _keys;
    private readonly NodeIdentity _identity;
    private readonly Lazy<AddressWire> _wire;
    private readonly RemovalNotices _removals;
    private readonly string _endpoint;
    private readonly ILogger _logger;
    private volatile string? _lastRefusal;

    public PeerGuard(
        PeerTrust trust, NodeKeys keys, NodeIdentity identity, NodeCatalog catalog, Lazy<AddressWire> wire, ILocalSiloDetails silo,
        RemovalNotices removals, ILogger<PeerGuard> logger)
    {
        (_trust, _keys, _identity, _wire, _removals, _logger) = (trust, keys, identity, wire, removals, logger);
        _endpoint = silo.SiloAddress.Endpoint.ToString();
        catalog.TrustChanged += CloseUntrusted;
    }

    /// <summary>Why the node that this one called last has refused it; null if it has not.</summary>
    public string? LastRefusal => _lastRefusal;

    /// <summary>Middleware that is to run behind the guard must be added with <c>PostConfigure</c>.</summary>
    public static void AddTo(ISiloBuilder silo)
    {
        silo.Services.AddSingleton<PeerGuard>().LogSparingly<PeerGuard>().AddSingleton<RemovalNotices>().AddSingleton(WireOf);
        silo.Services.AddSingleton(static services => new Lazy<AddressWire>(services.GetRequiredService<AddressWire>));
        silo.Services.AddSingleton(static services => new SiloTransport(services.GetService<ClusterTls>() is not null));
        silo.Configure<SiloConnectionOptions>(static options =>
        {
            options.ConfigureSiloInboundConnection(static builder => Use(builder, isInbound: true));
            options.ConfigureSiloOutboundConnection(static builder => Use(builder, isInbound: false));
        });
    }

    /// <summary>Why the caller of an address exchange is no node of the cluster; null if it may be one.</summary>
    public static string? RefusalOf(ConnectionContext exchange) =>
        exchange.Items.TryGetValue(RefusalItem, out var text) ? (string?)text : null;

    private static void Use(IConnectionBuilder builder, bool isInbound)
    {
        if (builder.ApplicationServices.GetRequiredService<SiloTransport>().HasCertificates) return;
        var guard = builder.ApplicationServices.GetRequiredService<PeerGuard>();
        builder.Use(next => connection => isInbound ? guard.AnswerAsync(connection, next) : guard.CallAsync(connection, next));
    }

    private static AddressWire WireOf(IServiceProvider services)
    {
        SiloConnectionOptions.ISiloConnectionBuilderOptions options = services.GetRequiredService<IOptions<SiloConnectionOptions>>().Value;
        return new AddressWire(services, options.ConfigureSiloOutboundBuilder);
    }

    private async Task AnswerAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var (input, proved, refusal) = (connection.Transport.Input, ImmutableArray<string>.Empty, Unproven);
        bool isExchange;
        try
        {
            using var overdue = new CancellationTokenSource(AddressWire.CallerTimeout);
            if (await Frames.BeginsWithAsync(input, PeerHandshake.Magic, overdue.Token))
            {
                var handshake = new PeerHandshake(connection.Transport, overdue.Token);
                await handshake.AnswerGreetingAsync(_endpoint);
                (var caller, proved) = await handshake.HearAsync();
                await _identity.Loaded.WaitAsync(overdue.Token);
                if (!_trust.Admits(proved))
                {
                    var removal = _removals.Find(caller.Node);
                    var reason = removal is null ? Stranger : $"Node '{removal.Node}' was removed from the cluster.";
                    _logger.PeerRefused(ClusterTls.PeerOf(connection), reason);
                    await handshake.RefuseAsync(reason, removal, _keys.OfStore);
                    await Frames.AwaitCloseAsync(input, overdue.Token);
                    return;
                }

                await handshake.ProveAsync(_keys.All, _trust.Level);
                isExchange = await AddressWire.BeginsExchangeAsync(input, overdue.Token);
                (proved, refusal) = handshake.IsDirect || isExchange ? (proved, Stranger) : ([], Relayed);
            }
            else
            {
                isExchange = await AddressWire.BeginsExchangeAsync(input, overdue.Token);
                await _identity.Loaded.WaitAsync(overdue.Token);
            }
        }
        catch (Exception exception) when (AddressWire.IsFailure(exception))
        {
            _logger.HandshakeFailed(ClusterTls.PeerOf(connection), AddressWire.ReasonOf(exception));
            return;
        }

        if (isExchange) connection.Items[RefusalItem] = _trust.Admits(proved) ? null : refusal;
        await (isExchange ? next(connection) : RunWhileTrustedAsync(connection, proved, refusal, next));
    }

    /// <exception cref="IOException">The handshake failed, or one side refuses the other.</exception>
    private async Task CallAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (AddressWire.IsProbe(connection))
        {
            await next(connection);
            return;
        }

        var (proved, isDirect) = await AuthenticateAsync(connection);
        var isExchange = AddressWire.IsExchange(connection);
        var refusal = isDirect || isExchange ? Stranger : Relayed;
        if (!await RunWhileTrustedAsync(connection, isDirect || isExchange ? proved : [], refusal, next)) throw new IOException(refusal);
    }

    private async Task<(ImmutableArray<string> Proved, bool IsDirect)> AuthenticateAsync(ConnectionContext connection)
    {
        using var overdue = new CancellationTokenSource(AddressWire.CallerTimeout);
        await _identity.Loaded.WaitAsync(overdue.Token);
        var target = connection.RemoteEndPoint as IPEndPoint;
        if (target?.Address.IsIPv4MappedToIPv6 == true) target = new IPEndPoint(target.Address.MapToIPv4(), target.Port);
        if (_trust.Level < FeatureLevel.PeerProof && target is not null && await LacksHandshakeAsync(target, overdue.Token))
            return ([PeerTrust.OldCallee], true);

        var handshake = new PeerHandshake(connection.Transport, overdue.Token);
        await handshake.GreetAsync(target?.ToString());
        await handshake.ProveAsync(_keys.All, _trust.Level, _removals.Node);
        var (answer, proved) = await handshake.HearAsync();
        _lastRefusal = answer.Refusal;
        if (answer.Refusal is { } refusal)
        {
            _logger.RefusedByPeer(ClusterTls.PeerOf(connection), refusal);
            if (answer.Removal is { } removal && proved.Any(_trust.Knows)) _removals.Obey(removal);
            throw new PeerRefusalException(refusal);
        }

        _trust.NoteCalled(answer.Level, proved);
        return (proved, handshake.IsDirect);
    }

    /// <summary>
    /// Release 0.3.0 closes a connection that begins with the handshake. So during a rolling upgrade, a second connection tries it first.
    /// </summary>
    private async Task<bool> LacksHandshakeAsync(IPEndPoint target, CancellationToken cancellationToken)
    {
        try
        {
            return await _wire.Value.ProbeAsync(target, GreetAsync, cancellationToken);
        }
        catch (Exception exception) when (AddressWire.IsFailure(exception))
        {
            _logger.HandshakeFailed(target.ToString(), AddressWire.ReasonOf(exception));
            return false;
        }

        static async Task<bool> GreetAsync(IDuplexPipe transport, CancellationToken overdue)
        {
            try
            {
                await new PeerHandshake(transport, overdue).GreetAsync(null);
                return false;
            }
            catch (IOException) when (!overdue.IsCancellationRequested)
            {
                return true;
            }
        }
    }

    /// <summary>False if the other side is not admitted.</summary>
    private async Task<bool> RunWhileTrustedAsync(
        ConnectionContext connection, ImmutableArray<string> proved, string refusal, ConnectionDelegate next)
    {
        // Before the check, so that no change of the catalog falls between the two.
        _open[connection] = proved;
        try
        {
            var isAdmitted = _trust.Admits(proved);
            if (isAdmitted) await next(connection);
            else _logger.PeerRefused(ClusterTls.PeerOf(connection), refusal);
            return isAdmitted;
        }
        finally
        {
            _open.TryRemove(connection, out _);
        }
    }

    private void CloseUntrusted()
    {
        foreach (var (connection, proved) in _open)
        {
            if (_trust.Admits(proved)) continue;
            _logger.PeerRefused(ClusterTls.PeerOf(connection), proved is [] or [PeerTrust.OldCallee] ? Unproven : Stranger);
            connection.Abort(new ConnectionAbortedException("The peer has not proved that it belongs to the cluster."));
        }
    }
}

/// <summary>A node that was called does not take this one for a node of its cluster. The message says why.</summary>
internal sealed class PeerRefusalException(string reason) : IOException(reason);

/// <summary>Log messages about peers that prove nothing: event ids 1803 to 1805.</summary>
internal static partial class PeerLog
{
    [LoggerMessage(1803, LogLevel.Warning, "This node refuses a node at {Peer}. {Reason}")]
    public static partial void PeerRefused(this ILogger logger, string peer, string reason);

    [LoggerMessage(1804, LogLevel.Warning, "A node at {Peer} refuses this node. {Reason}")]
    public static partial void RefusedByPeer(this ILogger logger, string peer, string reason);

    [LoggerMessage(1805, LogLevel.Debug, "The authentication with {Peer} broke off. {Reason}")]
    public static partial void HandshakeFailed(this ILogger logger, string peer, string reason);
}

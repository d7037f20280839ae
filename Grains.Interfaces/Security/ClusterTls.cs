using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Configuration;
using Orleans.Connections.Security;
using OrleansKv.Logging;

namespace OrleansKv.Security;

/// <summary>
/// TLS for the connections of a silo or an Orleans client. Each side shows its certificate and takes those of the cluster's authority.
/// Addresses are not compared with the names in them: nodes find each other by addresses that change, and what counts is that the other
/// one belongs to the cluster. Who refuses somebody logs why.
/// </summary>
internal sealed class ClusterTls : IDisposable
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1";
    private const string ForClients = "1.3.6.1.5.5.7.3.2";

    /// <summary>So long somebody who connects may say nothing.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>Marks connections on which the other side was asked for its certificate.</summary>
    private static readonly object HasAnswered = new();

    /// <summary>The key of a connection's item: a token that is cancelled when this side gives the connection up.</summary>
    internal static readonly object GivenUp = new();

    private readonly RenewedCertificate _certificate;
    private readonly ILogger _logger;
    private readonly string? _name;
    private readonly TlsOptions _options;

    /// <exception cref="ArgumentException">A setting cannot be used; the message names it.</exception>
    public ClusterTls(KvTlsOptions options, ILogger logger, TimeProvider time)
    {
        _certificate = new RenewedCertificate(IShownCertificate.Cluster, () => Read(options), logger, time);
        (_logger, _name) = (logger, options.Name);
        _options = new TlsOptions
        {
            // It wants one, and is given the newest for each connection, with its chain.
            LocalServerCertificateSelector = (_, _) => _certificate.Current.Certificate,
            // Orleans would check certificates without saying whose they are. Each connection gets a check of its own below.
            RemoteCertificateMode = RemoteCertificateMode.NoCertificate,
            OnAuthenticateAsServer = (connection, tls) =>
            {
                tls.ServerCertificateSelectionCallback = null;
                var server = (SslServerAuthenticationOptions)tls.SslServerAuthenticationOptions;
                (server.ServerCertificateContext, server.CertificateChainPolicy) =
                    (_certificate.Current.Context, AuthorityFile.Trust(_certificate.Current.Authorities));
                server.ClientCertificateRequired = true;
                server.RemoteCertificateValidationCallback = (_, shown, chain, _) => Takes(connection, shown, chain);
                // A session that is taken up again has the caller's certificate without those between it and the authority.
                server.AllowTlsResume = false;
            },
            OnAuthenticateAsClient = (connection, tls) =>
            {
                var client = (SslClientAuthenticationOptions)tls.SslClientAuthenticationOptions;
                (client.ClientCertificateContext, client.CertificateChainPolicy) =
                    (_certificate.Current.Context, AuthorityFile.Trust(_certificate.Current.Authorities));
                client.TargetHost = options.Name ?? "orleanskv";
                client.RemoteCertificateValidationCallback = (_, shown, chain, _) => Takes(connection, shown, chain);
                client.AllowTlsResume = false;
            },
        };
    }

    public IShownCertificate Certificate => _certificate;

    /// <summary>Reads what the settings name, and sees whether others would take it.</summary>
    /// <exception cref="ArgumentException">A setting cannot be used; the message names it.</exception>
    public static HeldCertificate Read(KvTlsOptions options)
    {
        if (string.IsNullOrWhiteSpace(options.Authority))
            throw new ArgumentException("Kv:Tls:Authority must name the file with the certificate of the cluster's authority.");
        var authorities = AuthorityFile.Read(options.Authority, "Kv:Tls:Authority");
        var own = new CertificateFile(
            options.Certificate, options.Key, options.Password, ("Kv:Tls:Certificate", "Kv:Tls:Key", "Kv:Tls:Password")).Read();
        using var chain = new X509Chain { ChainPolicy = AuthorityFile.Trust(authorities) };
        chain.ChainPolicy.ExtraStore.AddRange(own.Chain);
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(ForServers));
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(ForClients));
        chain.Build(own.Certificate);
        var end = chain.ChainElements.Min(static each => (DateTimeOffset?)each.Certificate.NotAfter);
        return ProblemOf(own.Certificate, chain, options.Name) is not { } problem
            ? new HeldCertificate(own.Certificate, own.Chain, authorities) { ChainExpires = end }
            : throw new ArgumentException($"Kv:Tls:Certificate names '{options.Certificate}', which others would refuse: {problem}");
    }

    /// <summary>Takes in the connections of one kind.</summary>
    /// <param name="connections">What is done with each.</param>
    /// <param name="isServer">Whether the others make them.</param>
    public void AddTo(IConnectionBuilder connections, bool isServer)
    {
        connections.Use(isServer ? RefusePlain : NoticePlain);
        if (isServer) connections.UseServerTls(_options);
        else connections.UseClientTls(_options);
    }

    public void Dispose() => _certificate.Dispose();

    /// <summary>Around connections that others make: they speak first, and what they begin with tells whether it is TLS.</summary>
    private ConnectionDelegate RefusePlain(ConnectionDelegate next) => async connection =>
    {
        var isTls = await FirstBytes.PeekAsync(connection.Transport.Input, Patience);
        if (isTls == true) await next(connection);
        else if (isTls == false) _logger.LogPlainCaller(PeerOf(connection));
    };

    /// <summary>Around connections that this process makes: one who does not use TLS ends them, and cannot say why.</summary>
    private ConnectionDelegate NoticePlain(ConnectionDelegate next) => async connection =>
    {
        await next(connection);
        if (connection.Items.TryGetValue(GivenUp, out var token) && token is CancellationToken { IsCancellationRequested: true }) return;
        if (!connection.Items.ContainsKey(HasAnswered)) _logger.LogNoAnswer(PeerOf(connection));
    };

    private bool Takes(ConnectionContext connection, X509Certificate? shown, X509Chain? chain)
    {
        connection.Items[HasAnswered] = true;
        var problem = shown is X509Certificate2 certificate
            ? ProblemOf(certificate, chain, _name) : "it shows no certificate.";
        if (problem is not null) _logger.LogRefused(PeerOf(connection), problem);
        return problem is null;
    }

    /// <summary>Why a certificate is none of the cluster, for people; null when it is one.</summary>
    private static string? ProblemOf(X509Certificate2 certificate, X509Chain? chain, string? name)
    {
        var found = AuthorityFile.ErrorsOf(chain);
        var whose = $"its certificate ('{certificate.Subject}')";
        if ((found & X509ChainStatusFlags.NotTimeValid) != 0)
        {
            var (from, to) = (certificate.NotBefore.ToUniversalTime(), certificate.NotAfter.ToUniversalTime());
            return $"{whose} is valid from {from:u} to {to:u}, or that of its authority has expired.";
        }

        if ((found & X509ChainStatusFlags.NotValidForUsage) != 0) return $"{whose} must be for both servers and clients.";
        if (found != X509ChainStatusFlags.NoError)
            return $"{whose} was not signed by an authority in the file of Kv:Tls:Authority, but by '{certificate.Issuer}'.";
        if (name is not null && !certificate.MatchesHostname(name, allowWildcards: false, allowCommonName: false))
            return $"{whose} does not have the name {name}, which Kv:Tls:Name asks for.";
        return null;
    }

    /// <summary>The address without the port, which differs with each connection.</summary>
    public static string PeerOf(ConnectionContext connection) =>
        (connection.RemoteEndPoint as IPEndPoint)?.Address.ToString() ?? "Somebody";
}

/// <summary>Tells by the first bytes of a connection whether the other side uses TLS.</summary>
internal static class FirstBytes
{
    /// <summary>How many it takes.</summary>
    public const int Needed = 2;

    /// <summary>Every record of TLS begins with its type, 20 to 23, and the 3 of the version. Neither HTTP nor Orleans begins so.</summary>
    public static bool AreTls(ReadOnlySequence<byte> bytes)
    {
        Span<byte> first = stackalloc byte[Needed];
        bytes.Slice(0, Needed).CopyTo(first);
        return first[0] is >= 20 and <= 23 && first[1] == 3;
    }

    /// <summary>
    /// Looks at what comes first, and leaves it there. Null when nothing came until the connection closed, or the time was over.
    /// </summary>
    public static async Task<bool?> PeekAsync(PipeReader input, TimeSpan patience)
    {
        using var overdue = new CancellationTokenSource(patience);
        try
        {
            var read = await input.ReadAtLeastAsync(Needed, overdue.Token);
            bool? areTls = read.Buffer.Length >= Needed ? AreTls(read.Buffer) : null;
            // What is not said to be examined is given again at once.
            input.AdvanceTo(read.Buffer.Start);
            return areTls;
        }
        catch (Exception exception) when (exception is OperationCanceledException or IOException)
        {
            return null;
        }
    }
}

/// <summary>Has silos and Orleans clients of a cluster use TLS with each other.</summary>
public static class KvTlsExtensions
{
    /// <summary>Has a silo take and make connections with TLS only. All silos and clients of the cluster need the same.</summary>
    /// <param name="silo">The silo.</param>
    /// <param name="options">The certificate, and the authority.</param>
    /// <exception cref="ArgumentException">A setting cannot be used; the message names it.</exception>
    public static ISiloBuilder UseKvTls(this ISiloBuilder silo, KvTlsOptions options)
    {
        Add(silo.Services, options, null);
        return silo.Configure<SiloConnectionOptions>(static connections =>
        {
            connections.ConfigureSiloInboundConnection(static builder => TlsOf(builder).AddTo(builder, isServer: true));
            connections.ConfigureGatewayInboundConnection(static builder => TlsOf(builder).AddTo(builder, isServer: true));
            connections.ConfigureSiloOutboundConnection(static builder => TlsOf(builder).AddTo(builder, isServer: false));
        });
    }

    /// <summary>Has an Orleans client connect with TLS to the gateways of silos that use it.</summary>
    /// <param name="client">The client.</param>
    /// <param name="options">The certificate, and the authority.</param>
    /// <exception cref="ArgumentException">A setting cannot be used; the message names it.</exception>
    public static IClientBuilder UseKvTls(this IClientBuilder client, KvTlsOptions options) => client.UseKvTls(options, null);

    /// <summary>The same, with a log of the caller's.</summary>
    internal static IClientBuilder UseKvTls(this IClientBuilder client, KvTlsOptions options, ILogger? logger)
    {
        Add(client.Services, options, logger);
        return client.Configure<ClientConnectionOptions>(
            static connections => connections.ConfigureConnection(static builder => TlsOf(builder).AddTo(builder, isServer: false)));
    }

    private static void Add(IServiceCollection services, KvTlsOptions options, ILogger? logger)
    {
        // What is wrong is told now, and not with the first connection.
        ClusterTls.Read(options);
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(provider =>
        {
            var time = provider.GetRequiredService<TimeProvider>();
            // Connections are tried again and again.
            logger ??= new SparingLogger<ClusterTls>(provider.GetRequiredService<ILogger<ClusterTls>>(), time);
            return new ClusterTls(options, logger, time);
        });
        services.AddSingleton(static provider => provider.GetRequiredService<ClusterTls>().Certificate);
    }

    private static ClusterTls TlsOf(IConnectionBuilder builder) => builder.ApplicationServices.GetRequiredService<ClusterTls>();
}

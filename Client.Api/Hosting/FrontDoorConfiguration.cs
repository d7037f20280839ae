using System.Net;
using System.Net.Sockets;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Clustering;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Security;
using OrleansKv.Seeds;

namespace OrleansKv.Client.Api.Hosting;

/// <summary>Reads and checks the settings of a front door of its own.</summary>
internal static class FrontDoorConfiguration
{
    /// <summary>
    /// An argument by which a program reads its settings once. To watch their files for changes would have the kernel report every write
    /// below the working directory, where nodes often keep their data.
    /// </summary>
    public const string ReadOnce = "--hostBuilder:reloadConfigOnChange=false";

    /// <summary>The section of the configuration.</summary>
    public const string Section = "Kv";

    /// <summary>The refusal of settings that ask for two kinds of clustering.</summary>
    public const string SeedsOrDatabase = "Kv:Clustering:Seeds and Kv:Clustering:Kind AdoNet exclude each other. Remove one of them.";

    /// <summary>Reads the section <see cref="Section"/>, and checks every value.</summary>
    /// <exception cref="ArgumentException">A value cannot be used; the message names it. Secrets are in no message.</exception>
    /// <exception cref="InvalidOperationException">A setting is not known, or not of its type; the message names it.</exception>
    public static FrontDoorSettings Read(IConfiguration configuration)
    {
        CheckSeedsAreOneText(configuration);
        var settings = configuration.GetSection(Section).Get<FrontDoorSettings>(static binder => binder.ErrorOnUnknownConfiguration = true) ?? new FrontDoorSettings();
        settings = settings with { Api = ReadApi(configuration) };
        if (settings.Clustering is { Kind: GatewayList.Static, Seeds: not null })
            settings = settings with { Clustering = settings.Clustering with { Kind = GatewayList.Seeds } };
        CheckSeeds(settings);
        settings.Api.Validate();
        settings.Failover.Validate();
        if (string.IsNullOrWhiteSpace(settings.ClusterId) || string.IsNullOrWhiteSpace(settings.ServiceId)) throw new ArgumentException("Kv:ClusterId and Kv:ServiceId must not be empty.");
        if (settings.Clustering.Kind == GatewayList.AdoNet) ClusteringDatabase.CheckForOrleans(settings.Clustering.ConnectionString);
        if (settings.Clustering.Kind == GatewayList.AdoNet && settings.Gateways.Length > 0) throw new ArgumentException("Kv:Gateways is for Kv:Clustering:Kind Static; the database has the list otherwise.");
        return settings;
    }

    /// <summary>For an array, .NET's own error would not name the setting.</summary>
    public static void CheckSeedsAreOneText(IConfiguration configuration)
    {
        if (configuration.GetSection("Kv:Clustering:Seeds").GetChildren().Any())
            throw new ArgumentException("Kv:Clustering:Seeds must be one text with commas, and not an array: host[:port],...");
    }

    private static void CheckSeeds(FrontDoorSettings settings)
    {
        if (settings.Clustering is { Kind: GatewayList.AdoNet, Seeds.Length: > 0 }) throw new ArgumentException(SeedsOrDatabase);
        if (settings.Clustering.Kind != GatewayList.Seeds) return;
        Seed.ParseAll(settings.Clustering.Seeds, KvSeedsExtensions.DefaultGatewayPort, "Kv:Clustering:Seeds");
        if (settings.Gateways.Length > 0)
            throw new ArgumentException("Kv:Clustering:Seeds and Kv:Gateways exclude each other. Remove one of them.");
    }

    /// <summary>Reads the section <c>Kv:Api</c>; a setting that is not known is an error.</summary>
    public static ApiOptions ReadApi(IConfiguration configuration)
    {
        var section = configuration.GetSection("Kv:Api");
        var options = section.Get<ApiOptions>(static binder => binder.ErrorOnUnknownConfiguration = true) ?? new ApiOptions();

        // The binder adds a configured list to the default one, which could then not be made shorter.
        var meters = section.GetSection(nameof(ApiOptions.Meters));
        return meters.Exists() ? options with { Meters = meters.Get<string[]>() ?? [] } : options with { Meters = new ApiOptions().Meters };
    }

    /// <summary>The addresses of a gateway, <c>host:port</c>.</summary>
    /// <exception cref="ArgumentException">It is not of that form, or cannot be resolved.</exception>
    public static IEnumerable<IPEndPoint> Resolve(string gateway)
    {
        if (IPEndPoint.TryParse(gateway, out var endpoint) && endpoint.Port != 0) return [endpoint];
        var colon = gateway.LastIndexOf(':');
        if (colon <= 0 || !ushort.TryParse(gateway.AsSpan(colon + 1), out var port) || port == 0) throw new ArgumentException($"Kv:Gateways names '{gateway}', which is not host:port.");
        try
        {
            return Dns.GetHostAddresses(gateway[..colon]).Select(address => new IPEndPoint(address, port));
        }
        catch (SocketException exception)
        {
            throw new ArgumentException($"Kv:Gateways names '{gateway}', which cannot be resolved: {exception.Message}", exception);
        }
    }
}

/// <summary>The cluster that a standalone front door serves.</summary>
internal sealed record FrontDoorSettings
{
    /// <summary>The cluster's name, the same as its nodes have. Default <c>orleanskv</c>.</summary>
    public string ClusterId { get; init; } = "orleanskv";

    /// <summary>The service's name, the same as its nodes have. Default <c>orleanskv</c>.</summary>
    public string ServiceId { get; init; } = "orleanskv";

    /// <summary>Gateways as <c>host:port</c>, for <c>Static</c>. Names are resolved once, at start. Default 127.0.0.1:30000.</summary>
    public string[] Gateways { get; init; } = [];

    /// <summary>Where the list of gateways comes from.</summary>
    public GatewaySettings Clustering { get; init; } = new();

    /// <summary>What it does about gateways that do not answer.</summary>
    public FailoverOptions Failover { get; init; } = new();

    /// <summary>TLS with the nodes; null: none.</summary>
    public KvTlsOptions? Tls { get; init; }

    /// <summary>Who may use it.</summary>
    public DoorAccessSettings Access { get; init; } = new();

    /// <summary>The API.</summary>
    public ApiOptions Api { get; init; } = new();
}

/// <summary>Where a front door finds gateways. <c>Static</c> never learns of new nodes. <c>AdoNet</c> polls every 5 s.</summary>
internal sealed record GatewaySettings
{
    /// <summary>The discovery method. Default <c>Seeds</c> if seeds are set, else <c>Static</c>.</summary>
    public GatewayList Kind { get; init; } = GatewayList.Static;

    /// <summary>The nodes to ask for gateways: <c>host[:port],...</c>. The port is 30000 if left out.</summary>
    public string? Seeds { get; init; }

    /// <summary>The Npgsql connection string that <c>AdoNet</c> requires. A secret.</summary>
    public string? ConnectionString { get; init; }

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() => $"{nameof(GatewaySettings)} {{ {nameof(Kind)} = {Kind} }}";
}

/// <summary>Where the list of gateways comes from.</summary>
internal enum GatewayList
{
    /// <summary>From the configuration.</summary>
    Static,

    /// <summary>From the silos' tables in PostgreSQL.</summary>
    AdoNet,

    /// <summary>From seed nodes.</summary>
    Seeds,
}

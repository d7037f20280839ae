using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Security;

namespace OrleansKv.Client.Api.Hosting;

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

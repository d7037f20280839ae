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

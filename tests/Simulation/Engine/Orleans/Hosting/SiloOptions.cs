using System.Net;

namespace Orleans.Configuration;

/// <summary>Who a silo is.</summary>
public class SiloOptions
{
    /// <summary>The silo's name, unique among the live silos of a cluster.</summary>
    public string SiloName { get; set; } = string.Empty;
}

/// <summary>Which cluster a silo belongs to.</summary>
public class ClusterOptions
{
    /// <summary>The cluster's identity; "default" by default.</summary>
    public string ClusterId { get; set; } = "default";

    /// <summary>The service's identity, which outlives clusters; "default" by default.</summary>
    public string ServiceId { get; set; } = "default";
}

/// <summary>Where a silo listens. No socket is opened here.</summary>
public class EndpointOptions
{
    /// <summary>The address that others use.</summary>
    public IPAddress AdvertisedIPAddress { get; set; } = IPAddress.Loopback;

    /// <summary>The port that other silos use.</summary>
    public int SiloPort { get; set; }

    /// <summary>Where it listens for silos; null: at the advertised address.</summary>
    public IPEndPoint? SiloListeningEndpoint { get; set; }

    /// <summary>Where it listens for clients; null: at the advertised address.</summary>
    public IPEndPoint? GatewayListeningEndpoint { get; set; }
}

/// <summary>Messages between silos, which are passed by reference here.</summary>
public class SiloMessagingOptions
{
    /// <summary>Has no effect.</summary>
    public int MaxMessageBodySize { get; set; }
}

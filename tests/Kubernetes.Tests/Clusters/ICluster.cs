using System.Net;

namespace OrleansKv.Kubernetes;

/// <summary>A Kubernetes cluster with two workers in each of three zones, and a default class of volumes that stay in their zone.</summary>
internal interface ICluster : IAsyncDisposable
{
    const string ZoneLabel = "topology.kubernetes.io/zone";

    KubeApi Api { get; }

    /// <summary>The image of a node, as the workers know it.</summary>
    string Image { get; }

    /// <summary>Ends only with a failure of the cluster itself.</summary>
    Task Failure { get; }

    /// <summary>Connects a client to the address of a pod or a service.</summary>
    ValueTask<Stream> ConnectAsync(IPEndPoint to, CancellationToken cancellationToken);

    /// <summary>The zone's workers fall silent, and their processes die.</summary>
    Task LoseZoneAsync(string zone);

    Task RestoreZoneAsync(string zone);

    /// <summary>The last lines of each container's log.</summary>
    Task<string> LogsAsync();
}

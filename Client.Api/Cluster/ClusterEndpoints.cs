using OrleansKv.Access;
using OrleansKv.Admission.Load;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Membership;
using OrleansKv.Partitions;
using OrleansKv.Redis;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Scrub;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>Answers questions about the cluster.</summary>
internal sealed class ClusterEndpoints(
    ICoordinators coordinators, ProblemWriter problems, RecentOverload overload, IEnumerable<IShownCertificate> certificates,
    TimeProvider time, ILocalSiloDetails? silo = null)
{
    /// <summary>The cluster as the answering node sees it, and what all nodes say in a few numbers.</summary>
    public async Task GetClusterAsync(HttpContext context)
    {
        var view = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetNodesAsync(), context.RequestAborted);
        var document = ClusterDocument.Of(view);
        if (silo is null)
        {
            var troubles = CertificateEnds.Of(certificates)?.TroublesAt(time.GetUtcNow());
            document = document with { FrontDoorOverload = overload.Report(), FrontDoorTroubles = troubles };
        }

        await JsonText.WriteAsync(context, document, ApiJson.Default.ClusterDocument);
    }

    /// <summary>The nodes alone, with what each of them says.</summary>
    public async Task GetNodesAsync(HttpContext context)
    {
        var view = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetNodesAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, NodesDocument.Of(view), ApiJson.Default.NodesDocument);
    }

    /// <summary>The ring as the answering node computes it.</summary>
    public async Task GetRingAsync(HttpContext context)
    {
        var view = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken _) => cluster.GetRingAsync(), context.RequestAborted);
        await JsonText.WriteAsync(context, view, ApiJson.Default.RingView);
    }

    /// <summary>A key's preference list and what each home replica holds.</summary>
    public async Task LocateAsync(HttpContext context)
    {
        var key = RawPath.Of(context).GetKey();
        var result = await coordinators.AskAsync((IClusterGrain cluster, CancellationToken cancellation) => cluster.LocateAsync(key, cancellation), context.RequestAborted);
        if (result.Error is not null)
            await problems.WriteAsync(context, result.Error);
        else
            await JsonText.WriteAsync(context, LocateDocument.Of(result), ApiJson.Default.LocateDocument);
    }
}

/// <summary>The grains that the front door talks to: stateless ones, of any key.</summary>
/// <remarks><paramref name="own"/>: in a node, the way to listings and partitions that takes no message.</remarks>
internal sealed class ClusterGrains(IGrainFactory grains, Lanes lanes, IPartitionGrain? own = null)
{
    private readonly ICoordinatorGrain?[] _coordinators = new ICoordinatorGrain?[lanes.KeyLimit];

    /// <summary>Runs client requests. A reference is made with the first call and kept.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public ICoordinatorGrain Coordinator(int lane) => _coordinators[lane] ??= At<ICoordinatorGrain>(lane);

    /// <summary>Starts repair.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IRepairGrain Repair => At<IRepairGrain>(lanes.Next());

    /// <summary>Takes what a backup has.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IRestoreGrain Restore => At<IRestoreGrain>(lanes.Next());

    /// <summary>Appends and trims.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IPartitionGrain Partitions => At<IPartitionGrain>(lanes.Next());

    /// <summary>Starts deletions of many keys.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IClusterGrain Cluster => At<IClusterGrain>(lanes.Next());

    /// <summary>Plans changes of the ring.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IPlanGrain Plans => At<IPlanGrain>(lanes.First());

    /// <summary>Knows the access keys.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IAccessGrain Access => At<IAccessGrain>(lanes.First());

    public IKeyLimitsGrain KeyLimits => At<IKeyLimitsGrain>(lanes.First());

    public IReplicationGrain Replication => At<IReplicationGrain>(lanes.Next());

    public IClusterScrubGrain Scrub => At<IClusterScrubGrain>(lanes.Next());

    public IBackupGrain Backup => At<IBackupGrain>(lanes.Next());

    public IImportGrain Import => At<IImportGrain>(lanes.Next());

    /// <summary>One that a call by this lane reaches.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public TGrain At<TGrain>(int lane) where TGrain : IGrainWithIntegerKey
    {
        try
        {
            return own is TGrain local ? local : grains.GetGrain<TGrain>(lane);
        }
        catch (Exception exception) when (exception is ArgumentException or InvalidOperationException)
        {
            // How Orleans says that no silo known to this client hosts the grain: the cluster is starting, or not connected yet.
            throw new ClusterUnavailableException($"No known silo hosts {typeof(TGrain).Name}.", exception);
        }
    }
}

/// <summary>The cluster has no silo that could take the call.</summary>
internal sealed class ClusterUnavailableException(string message, Exception? innerException) : Exception(message, innerException);

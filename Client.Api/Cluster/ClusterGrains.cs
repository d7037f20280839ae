using OrleansKv.Access;
using OrleansKv.AntiEntropy;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Coordination;
using OrleansKv.Ring;

namespace OrleansKv.Client.Api.Cluster;

/// <summary>The grains that the front door talks to: stateless ones, of any key.</summary>
internal sealed class ClusterGrains(IGrainFactory grains, Lanes lanes)
{
    private readonly ICoordinatorGrain?[] _coordinators = new ICoordinatorGrain?[lanes.Count];

    /// <summary>Runs client requests. A reference is made with the first call and kept.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public ICoordinatorGrain Coordinator(int lane) => _coordinators[lane] ??= At<ICoordinatorGrain>(lane);

    /// <summary>Starts repair.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IRepairGrain Repair => At<IRepairGrain>(lanes.Next());

    /// <summary>Takes what a backup has.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IRestoreGrain Restore => At<IRestoreGrain>(lanes.Next());

    /// <summary>Plans changes of the ring.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IPlanGrain Plans => At<IPlanGrain>(lanes.First());

    /// <summary>Knows the access keys.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public IAccessGrain Access => At<IAccessGrain>(lanes.First());

    /// <summary>One that a call by this lane reaches.</summary>
    /// <exception cref="ClusterUnavailableException">No silo of the cluster hosts it yet.</exception>
    public TGrain At<TGrain>(int lane) where TGrain : IGrainWithIntegerKey
    {
        try
        {
            return grains.GetGrain<TGrain>(lane);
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

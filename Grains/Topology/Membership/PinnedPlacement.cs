using System.Collections.Concurrent;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using Orleans.Runtime.Placement;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Pinning;

/// <summary>
/// Places a grain on the node that its key names: the text after <c>@</c>, or the whole key without one. The grain never
/// moves to another silo; while the node is away, calls to it fail.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class PinnedAttribute() : PlacementAttribute(new PinnedPlacement());

/// <summary>A reentrant grain that lives on the node that its key names, for as long as that node runs.</summary>
[Reentrant, Pinned, GrainDirectory(PinnedPlacement.Directory), Immovable, KeepAlive]
public abstract class PinnedGrain : Grain;

/// <summary>A reentrant grain that runs on the silo that took the call.</summary>
[StatelessWorker, Reentrant, GrainDirectory(PinnedPlacement.Directory), KeepAlive]
internal abstract class WorkerGrain : Grain;

/// <summary>The placement strategy of <see cref="PinnedAttribute"/>.</summary>
internal sealed class PinnedPlacement : PlacementStrategy
{
    /// <summary>The name of the grain directory that pinned grains use: see <see cref="PinnedGrainDirectory"/>.</summary>
    public const string Directory = "pinned";

    /// <summary>The node that a grain key names.</summary>
    public static string NodeOf(string key) => key[(key.IndexOf('@', StringComparison.Ordinal) + 1)..];
}

/// <summary>Sends a pinned grain to the active silo of its node, after the handshake with that silo.</summary>
internal sealed class PinnedPlacementDirector(ActiveNodes nodes, ILocalSiloDetails own, Handshakes? handshakes = null) : IPlacementDirector
{
    /// <exception cref="SiloUnavailableException">The node is not an active member.</exception>
    /// <exception cref="IOException">The node does not answer the handshake.</exception>
    public async Task<SiloAddress> OnAddActivation(PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var key = target.GrainIdentity.Key.ToString()!;
        if (Handshakes.ProcessOf(key) is { } process) return process;
        var node = PinnedPlacement.NodeOf(key);
        while (nodes.AddressOf(node) is { } address)
        {
            if (handshakes is null || address.Equals(own.SiloAddress)) return address;
            var handshake = handshakes.WithAsync(node, address);
            await ((Task)handshake).ConfigureAwait(Turns.InTurn);
            // The node may have restarted meanwhile, or turned out to be a stranger.
            if (address.Equals(nodes.AddressOf(node))) return await handshake is { } refusal ? throw new IOException(refusal) : address;
        }

        throw new SiloUnavailableException(
            $"Node '{node}' is not an active member of the cluster, and {target.GrainIdentity} lives nowhere else.");
    }
}

/// <summary>
/// The directory of pinned grains. Where a pinned grain lives follows from its key, so nothing has to be asked of
/// another silo: only the activations of the own silo are kept, to prevent a second one. A distributed directory would
/// make calls to healthy replicas fail while the partition that holds their entry is on a dead silo.
/// </summary>
internal sealed class PinnedGrainDirectory : IGrainDirectory
{
    private readonly ConcurrentDictionary<GrainId, GrainAddress> _local = new();

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult(_local.GetValueOrDefault(grainId));

    public Task<GrainAddress?> Register(GrainAddress address) => Register(address, null);

    public Task<GrainAddress?> Register(GrainAddress address, GrainAddress? previousAddress)
    {
        var kept = _local.AddOrUpdate(
            address.GrainId, address, (_, existing) => previousAddress is { } previous && existing.Matches(previous) ? address : existing);
        return Task.FromResult<GrainAddress?>(kept);
    }

    public Task Unregister(GrainAddress address)
    {
        if (_local.TryGetValue(address.GrainId, out var existing) && existing.Matches(address))
            _local.TryRemove(KeyValuePair.Create(address.GrainId, existing));
        return Task.CompletedTask;
    }

    /// <summary>Entries are local, and the local silo is not dead: nothing to do.</summary>
    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}

using System.Collections.Concurrent;

namespace OrleansKv.Topology.Ring;

/// <summary>
/// Brings this node and another one to the same ring, where a replica has refused a request because it goes by another one: whichever is behind learns. Used by all coordinators of the silo.
/// </summary>
internal sealed class RingSync(IGrainFactory grains, ILocalSiloDetails silo, CoordinationOptions options, TimeProvider time, ILogger<RingSync> logger)
{
    private readonly ConcurrentDictionary<string, Lazy<Task<bool>>> _running = new(StringComparer.Ordinal);

    /// <summary>Completes with true when the two go by the same ring, or did a moment ago; callers that come while it runs share it.</summary>
    public Task<bool> WithAsync(string node) =>
        _running.GetOrAdd(node, static (node, sync) => new Lazy<Task<bool>>(() => sync.RunAsync(node)), this).Value;

    private async Task<bool> RunAsync(string node)
    {
        var failure = await Fallible.FailureOfAsync(
            () => grains.GetGrain<IRingGrain>(silo.Name).FollowAsync(node).AsTask().WaitAsync(options.ReplicaTimeout, time));
        _running.TryRemove(node, out _);
        if (failure is not null) logger.RingNotTold(node, failure);
        return failure is null;
    }
}

using OrleansKv.Replicas;
using OrleansKv.Telemetry;

namespace OrleansKv.Coordination;

/// <summary>Sends the messages of bulk writes. Runs in the turns of one coordinator activation.</summary>
internal sealed class BulkNodes(Peers peers, ILogger logger)
{
    /// <summary>How long a node is left out after a call has failed. A node of an earlier release fails every call.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, long> _failedAt = new(StringComparer.Ordinal);

    public bool IsReady(string node) =>
        peers.IsReachable(node) && !(_failedAt.TryGetValue(node, out var at) && peers.Time.GetElapsedTime(at) < Pause);

    /// <summary>Calls a replica's node. Returns no answers if the call fails.</summary>
    public async Task<ImmutableArray<T>> CallAsync<T>(
        ReplicaReference replica, long bytes, Func<IBulkReplicaGrain, ValueTask<ImmutableArray<T>>> call)
    {
        try
        {
            return await replica.Calls.Unanswered.CountAsync(call(peers.Grains.GetGrain<IBulkReplicaGrain>(replica.Node)), bytes);
        }
        catch (Exception exception)
        {
            _failedAt[replica.Node] = peers.Time.GetTimestamp();
            logger.NodeNotReached(replica.Node, exception.Reason());
            return [];
        }
    }
}

using OrleansKv.Replicas;

namespace OrleansKv.Coordination;

/// <summary>How nodes and their replicas are asked.</summary>
internal static class NodeQuestions
{
    /// <summary>A node's replica of a range: the same grain as requests go to, by one of its interfaces.</summary>
    public static T Replica<T>(this IGrainFactory grains, int range, string node) where T : IGrainWithStringKey =>
        grains.GetGrain<IKeyRangeGrain>(new KeyRangeId(range, node).ToString()).AsReference<T>();

    /// <summary>This node's replica of a range, activated if need be.</summary>
    public static async ValueTask<Replica> OpenOwnAsync(this Peers peers, int range)
    {
        if (peers.OwnReplicas.Find(range) is { } replica) return replica;
        await peers.Grains.Replica<IKeyRangeGrain>(range, peers.Node).CompareBatchAsync(new CallBatch([]));
        return peers.OwnReplicas.Find(range)!;
    }

    /// <summary>
    /// Asks nodes at once, each for so long. Returns the answers by node: who is away, fails or is late has none. For the turns of a grain.
    /// </summary>
    public static async Task<Dictionary<string, T>> AskAllAsync<TGrain, T>(
        this Peers peers,
        IEnumerable<string> nodes,
        Func<TGrain, ValueTask<T>> ask,
        TimeSpan within,
        Action<string, Exception>? failed = null)
        where TGrain : IGrainWithStringKey
    {
        var answers = new Dictionary<string, T>(StringComparer.Ordinal);
        await Task.WhenAll(nodes.Where(node => node == peers.Node || !peers.Nodes.IsAway(node)).Select(async node =>
        {
            try
            {
                answers[node] = await ask(peers.Grains.GetGrain<TGrain>(node)).AsTask().WaitAsync(within, peers.Time);
            }
            catch (Exception exception)
            {
                failed?.Invoke(node, exception);
            }
        }));
        return answers;
    }
}

using OrleansKv.Listing;
using OrleansKv.Storage;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Quorums;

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
        await peers.Grains.Replica<IReplicaListGrain>(range, peers.Node).ReadKeysAsync("", [], withValues: false, maxBytes: 0);
        return peers.OwnReplicas.Find(range)!;
    }

    /// <summary>The key ranges of which this node holds something, or may be writing something.</summary>
    public static async Task<List<int>> ListOwnRangesAsync(this Peers peers, INodeStore store) =>
        [.. (await store.ListRangesAsync()).Union(peers.OwnReplicas.Ranges).Where(range => range < peers.Ring.Snapshot.KeyRanges)];

    /// <summary>Whether this node holds keys of a bucket. Tombstones count.</summary>
    public static async Task<bool> HasOwnKeysAsync(this Peers peers, INodeStore store, string bucket)
    {
        foreach (var range in await peers.ListOwnRangesAsync(store))
            if (await peers.Grains.Replica<IReplicaExchangeGrain>(range, peers.Node).HasKeysAsync(bucket)) return true;
        return false;
    }

    /// <summary>
    /// Asks nodes at once, each for so long. Returns the answers by node: who is away, fails or is late has none. For the turns of a grain.
    /// </summary>
    public static Task<Dictionary<string, T>> AskAllAsync<TGrain, T>(
        this Peers peers, IEnumerable<string> nodes, Func<TGrain, ValueTask<T>> ask, TimeSpan within,
        Action<string, Exception>? failed = null)
        where TGrain : IGrainWithStringKey => peers.AskEachAsync(nodes, (TGrain grain, string _) => ask(grain), within, failed);

    /// <summary>The same for a question that depends on the node's name.</summary>
    public static async Task<Dictionary<string, T>> AskEachAsync<TGrain, T>(
        this Peers peers,
        IEnumerable<string> nodes,
        Func<TGrain, string, ValueTask<T>> ask,
        TimeSpan within,
        Action<string, Exception>? failed = null)
        where TGrain : IGrainWithStringKey
    {
        var answers = new Dictionary<string, T>(StringComparer.Ordinal);
        await Task.WhenAll(nodes.Where(node => node == peers.Node || peers.StandingOf(node) < Standing.Away).Select(async node =>
        {
            try
            {
                answers[node] = await ask(peers.Grains.GetGrain<TGrain>(node), node).AsTask().WaitAsync(within, peers.Time);
            }
            catch (Exception exception)
            {
                failed?.Invoke(node, exception);
            }
        }));
        return answers;
    }
}

using System.Collections.Concurrent;

namespace OrleansKv.Membership;

/// <summary>The nodes that have announced an orderly stop, until they take their roles back. Safe on any thread.</summary>
internal sealed class ResignedNodes(Func<string, SiloAddress?> addressOf)
{
    /// <summary>A node that runs again gets its roles after so long without a word. One of the last release never asks for them.</summary>
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(5);

    /// <summary>The generation of the silo that has resigned, and when the next silo was first seen or last asked for time.</summary>
    private readonly ConcurrentDictionary<string, (int Generation, long? BackAt)> _nodes = new(StringComparer.Ordinal);

    public void Add(string node, int generation) => _nodes[node] = (generation, null);

    public void Remove(string node) => _nodes.TryRemove(node, out _);

    /// <summary>Gives a returning node time to catch up.</summary>
    public void Renew(string node, TimeProvider time) => _nodes[node] = (0, time.GetTimestamp());

    /// <summary>True until the node has another silo.</summary>
    public bool IsStopping(string node) =>
        _nodes.TryGetValue(node, out var known) && known.BackAt is null
        && (addressOf(node)?.Generation ?? known.Generation) == known.Generation;

    /// <summary>True while the node stops, is away or catches up.</summary>
    public bool Contains(string node, TimeProvider time)
    {
        if (!_nodes.TryGetValue(node, out var known)) return false;
        if (IsStopping(node)) return true;
        if (known.BackAt is { } at) return time.GetElapsedTime(at) < Lease || !_nodes.TryRemove(new(node, known));
        _nodes.TryUpdate(node, known with { BackAt = time.GetTimestamp() }, known);
        return true;
    }
}

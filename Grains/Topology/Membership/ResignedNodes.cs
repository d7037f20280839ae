using System.Collections.Concurrent;

namespace OrleansKv.Topology.Membership;

/// <summary>The nodes that have announced a stop or have restarted, until they take their roles back. Safe on any thread.</summary>
internal sealed class ResignedNodes(Func<string, SiloAddress?> addressOf)
{
    /// <summary>A node that runs again gets its roles after so long without a word. One of the last release never asks for them.</summary>
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(5);

    /// <summary>The generation of a silo that has resigned, and when the next silo was first seen or last asked for time.</summary>
    private readonly ConcurrentDictionary<string, (int? Generation, long? BackAt)> _nodes = new(StringComparer.Ordinal);

    /// <summary>The generations of each node's first and latest silo, of those that this process has seen.</summary>
    private readonly Dictionary<string, (int First, int Latest)> _silos = new(StringComparer.Ordinal);

    /// <summary>A silo that follows another starts without roles, also after a crash. It may need seconds to say so itself.</summary>
    public void NoteSilo(string node, int generation)
    {
        lock (_silos)
        {
            if (_silos.TryAdd(node, (generation, generation)) || generation == _silos[node].Latest) return;
            _silos[node] = (_silos[node].First, generation);
            SetBackAt(node, null);
        }
    }

    /// <summary>Whether this process has seen an earlier silo of the node.</summary>
    public bool HasRestarted(string node)
    {
        lock (_silos) return _silos.GetValueOrDefault(node) is var (first, latest) && latest != first;
    }

    public void Add(string node, int generation) => _nodes[node] = (generation, null);

    public void Remove(string node) => _nodes.TryRemove(node, out _);

    /// <summary>Gives a returning node time to catch up.</summary>
    public void Renew(string node, TimeProvider time) => SetBackAt(node, time.GetTimestamp());

    /// <summary>Begins and ends the leases of nodes that no request asks about.</summary>
    public void Review(TimeProvider time)
    {
        foreach (var (node, _) in _nodes) Contains(node, time);
    }

    /// <summary>True until the node has another silo.</summary>
    public bool IsStopping(string node) =>
        _nodes.TryGetValue(node, out var known) && known is ({ } resigned, null) && (addressOf(node)?.Generation ?? resigned) == resigned;

    /// <summary>True from the announcement of a stop until the node has its roles back.</summary>
    public bool HasStoppedInOrder(string node) => _nodes.GetValueOrDefault(node).Generation is not null;

    /// <summary>True while the node stops, is away after an orderly stop, or catches up.</summary>
    public bool Contains(string node, TimeProvider time)
    {
        if (!_nodes.TryGetValue(node, out var known)) return false;
        if (IsStopping(node)) return true;
        if (known.BackAt is { } at) return time.GetElapsedTime(at) < Lease || !_nodes.TryRemove(new(node, known));
        _nodes.TryUpdate(node, known with { BackAt = time.GetTimestamp() }, known);
        return true;
    }

    private void SetBackAt(string node, long? at) => _nodes.AddOrUpdate(node, (null, at), (_, known) => known with { BackAt = at });
}

using OrleansKv.Node.Serve;
using OrleansKv.Node.Stores;
using OrleansKv.Ring;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Commands.Up;

/// <summary>Nodes that come later, and those that were removed.</summary>
internal sealed partial class UpCluster
{
    private readonly List<string> _leftOut = [];
    private readonly Lock _noting = new();
    private ImmutableArray<RemovedNode> _removed = [];

    /// <summary>Nodes that were not started because they were removed from the cluster, and why, for people.</summary>
    public IReadOnlyList<string> LeftOut => _leftOut;

    /// <summary>Starts a node that comes later. It holds nothing until a plan has made it a member.</summary>
    /// <param name="name">Its name: 1 to 64 of A-Z a-z 0-9 . _ -, and no . in front.</param>
    /// <param name="weight">Its weight, 1 to <see cref="RingMember.MaxWeight"/>; null: 1.</param>
    /// <param name="zone">Its zone; null: <see cref="MembersText.ZoneOf"/>.</param>
    /// <returns>False when there is a node of that name.</returns>
    /// <exception cref="ArgumentException">It cannot be called so.</exception>
    public async Task<bool> StartNewAsync(string name, int? weight, string? zone)
    {
        if (!NodeName().IsMatch(name)) throw new ArgumentException($"A node's name is 1 to 64 of A-Z a-z 0-9 . _ - with no . in front; '{name}' is not.");
        var member = new RingMember(name, weight ?? 1, zone ?? MembersText.ZoneOf(name));
        await _changes.WaitAsync();
        try
        {
            if (Has(name)) return false;
            if (_nodes.Length >= UpSettings.MaxNodes) throw new ArgumentException($"One process holds {UpSettings.MaxNodes} nodes at most.");
            var redis = _nodes[0].Redis?.After(_nodes.Length);
            var node = new UpNode(name, NodePorts.Find(1, _nodes[0].Redis?.Options.Port ?? 0)[0], member) { Redis = redis };
            await StartAsync(node, CancellationToken.None);
            node.IsEntry = true;
            _nodes = _nodes.Add(node);
            NoteNodes();
            return true;
        }
        finally
        {
            _changes.Release();
        }
    }

    [GeneratedRegex("^(?!\\.)[A-Za-z0-9._-]{1,64}$")]
    private static partial Regex NodeName();

    /// <summary>Starts a node unless it turns out that it was removed, which is returned then.</summary>
    private async Task<RemovedNode?> TryStartAsync(UpNode node, CancellationToken cancellationToken)
    {
        try
        {
            await StartAsync(node, cancellationToken);
            return null;
        }
        catch (NodeRemovedException exception)
        {
            return exception.Removed;
        }
    }

    /// <summary>Ends those nodes that have started and do not know yet that they were removed.</summary>
    /// <param name="known">Those that knew it, and have not started.</param>
    private async Task LeaveOutRemovedAsync(IReadOnlyCollection<RemovedNode> known)
    {
        foreach (var node in _nodes)
            if (node.IsRunning && RemovalOf(node.Name) is not null) await node.Take().KillAsync();
        NoteRemoved([.. known, .. NewestRing is { } ring ? RemovedNode.AllOf(ring) : []]);
        _leftOut.AddRange(_removed.Where(removed => Has(removed.Node)).Select(static removed => removed.Text));
    }

    /// <summary>Keeps for the next start which nodes there are.</summary>
    private void NoteNodes()
    {
        lock (_noting) _store.Note(new NodeList(_options.Members.Length, [.. _nodes.Select(static each => each.Joining).OfType<RingMember>()]) { Removed = _removed });
    }

    /// <summary>Keeps for the next start who was removed.</summary>
    private void NoteRemoved(ImmutableArray<RemovedNode> removed)
    {
        lock (_noting)
        {
            if (removed.All(_removed.Contains)) return;
            _removed = [.. _removed.Union(removed)];
            try
            {
                NoteNodes();
            }
            catch (IOException)
            {
                // The next start finds it out from the nodes themselves.
            }
        }
    }

    /// <summary>The newest ring that a node of this process goes by.</summary>
    private RingSnapshot? NewestRing => _nodes.Select(static node => node.Running?.Ring?.Snapshot).MaxBy(static ring => ring?.State.Version);

    /// <summary>What the running nodes know of a node's removal; null when it was not removed.</summary>
    private RemovedNode? RemovalOf(string name) => NewestRing is { } ring ? RemovedNode.Find(ring, name) : null;
}

using System.Collections.Concurrent;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Quorums;

/// <summary>This node's links, one to each node. The dispatcher is lazy because it uses them too. Safe on any thread.</summary>
internal sealed class NodeLinks(
    OwnZone own, ActiveNodes nodes, IGrainFactory grains, Lazy<ICallDispatcher> dispatcher, CoordinationOptions options, TimeProvider time,
    ReadyWork work, Random random, ILogger<NodeLinks> logger)
{
    private readonly ConcurrentDictionary<string, NodeLink> _links = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private readonly Random _random = new(random.Next());

    public long NextRandom()
    {
        lock (_lock) return _random.NextInt64(long.MaxValue / 2);
    }

    /// <summary>Ids start at random, so that a reply to an earlier process of this node matches no call.</summary>
    public NodeLink To(string node) => _links.TryGetValue(node, out var link)
        ? link
        : _links.GetOrAdd(node, new NodeLink(own.Node, node, NextRandom(), nodes, grains, dispatcher, options, time, work, logger));
}

/// <summary>Takes what arrives over this node's links.</summary>
internal interface ICallDispatcher
{
    /// <summary>Begins to serve a call, or hands a reply to its caller.</summary>
    void Dispatch(NodeLink link, long id, LinkMessage message);
}

/// <summary>The work of the process that waits for a processor.</summary>
/// <param name="scheduler">Runs a task after that work: the <see cref="IdleQueue"/>, unless the simulator gives its own.</param>
internal sealed class ReadyWork(TaskScheduler scheduler)
{
    /// <summary>Runs a short action after all work that is ready, in no grain's turn. The action must not throw.</summary>
    public void RunAfter(Action<object?> action, object state)
    {
        // It serves many callers, so it must not have the async locals of this one, such as its access key.
        using (ExecutionContext.SuppressFlow()) new Task(action, state).Start(scheduler);
    }
}

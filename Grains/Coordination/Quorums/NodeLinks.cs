using System.Collections.Concurrent;

namespace OrleansKv.Coordination;

/// <summary>This node's links to the others. Safe on any thread.</summary>
internal sealed class NodeLinks(Peers peers, ReadyWork work, Random random, ILogger<NodeLinks> logger)
{
    private readonly ConcurrentDictionary<string, NodeLink> _links = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private readonly Random _random = new(random.Next());

    public long NextRandom()
    {
        lock (_lock) return _random.NextInt64(long.MaxValue / 2);
    }

    /// <summary>Ids start at random, so that a reply to an earlier process of this node matches no call.</summary>
    public NodeLink To(string node) =>
        _links.TryGetValue(node, out var link) ? link : _links.GetOrAdd(node, new NodeLink(node, NextRandom(), peers, work, logger));
}

/// <summary>The work of the process that waits for a processor.</summary>
/// <param name="scheduler">Runs a task after that work: the <see cref="Pacing.IdleQueue"/>, unless the simulator gives its own.</param>
internal sealed class ReadyWork(TaskScheduler scheduler)
{
    /// <summary>Lets all work that is ready go first. <see cref="Task.Yield"/> would do that for the turns of one grain only.</summary>
    public Task YieldAsync() => Task.Factory.StartNew(static () => { }, CancellationToken.None, TaskCreationOptions.None, scheduler);
}

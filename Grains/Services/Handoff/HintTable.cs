using System.Collections.Concurrent;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

/// <summary>
/// Which writes this node keeps for nodes that could not be reached (DeCandia et al., "Dynamo", section 4.6). The writes themselves are
/// durable in the node's replicas, so that after a restart the table is made again from them. Used by all replicas of the silo.
/// </summary>
public sealed class HintTable(HandoffOptions options, ILocalSiloDetails silo, TimeProvider time, ILogger<HintTable> logger)
    : ICommitObserver
{
    private readonly ConcurrentDictionary<string, HintQueue> _queues = new(StringComparer.Ordinal);

    /// <summary>True when there is no hint, and nothing is left of any that <see cref="TakeLeft"/> has not told yet.</summary>
    internal bool IsEmpty => _queues.Values.All(static queue => queue.IsEmpty && !queue.HasLeft);

    /// <summary>The hints for each node that there ever were some for, in the order of the names.</summary>
    internal IEnumerable<KeyValuePair<string, HintQueue>> Queues => _queues.OrderBy(static queue => queue.Key, StringComparer.Ordinal);

    /// <summary>The hints for a node.</summary>
    internal HintQueue For(string target) => _queues.GetOrAdd(target, name => new HintQueue(name, options, time, logger));

    /// <summary>True when a key is kept for somebody.</summary>
    internal bool Has(ObjectKey key) => _queues.Values.Any(queue => queue.Has(key));

    void ICommitObserver.OnCommitted(in Commit commit) => Add(commit.Range, commit.Key, commit.Set, commit.StandIn);

    /// <summary>Notes a write that is durable in this node's replica and that others are to have, if there are any.</summary>
    internal void Add(int range, ObjectKey key, VersionSet set, StandIn? standIn)
    {
        if (standIn is null) return;
        foreach (var target in standIn.Targets)
            if (target != silo.Name) For(target).Add(range, key, set, standIn.N);
    }

    /// <inheritdoc cref="HintQueue.TakeLeft"/>
    internal IEnumerable<int> TakeLeft() => _queues.Values.SelectMany(static queue => queue.TakeLeft());

    /// <summary>What is kept for whom.</summary>
    internal ImmutableArray<HintsView> View() => [.. Queues.Select(static queue => queue.Value.View())];
}

using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Handoff;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Services.Handoff;

/// <summary>
/// Which writes this node keeps for nodes that could not be reached (DeCandia et al., "Dynamo", section 4.6). The writes themselves are
/// durable in the node's replicas, so that after a restart the table is made again from them. Used by all replicas of the silo.
/// </summary>
internal sealed class HintTable(HandoffOptions options, ILocalSiloDetails silo, TimeProvider time, ILogger<HintTable> logger)
    : ICommitObserver
{
    private readonly ConcurrentDictionary<string, HintQueue> _queues = new(StringComparer.Ordinal);
    private readonly Lazy<KeyIndex> _ownIndex = new(static () => new KeyIndex(new MemoryIndex()));
    private ImmutableArray<HintedKeys> _watches = [];
    private bool _hasCleared;

    /// <summary>The node's index. A table without one keeps its hints in memory.</summary>
    internal Func<KeyIndex>? Index { get; set; }

    /// <summary>True when there is no hint, and nothing is left of any that <see cref="TakeLeft"/> has not told yet.</summary>
    internal bool IsEmpty => _queues.Values.All(static queue => queue.IsEmpty && !queue.HasLeft);

    /// <summary>The hints for each node that there ever were some for, in the order of the names.</summary>
    internal IEnumerable<KeyValuePair<string, HintQueue>> Queues => _queues.OrderBy(static queue => queue.Key, StringComparer.Ordinal);

    internal static HintTable OfNode(IServiceProvider services)
    {
        var (table, index) = (ActivatorUtilities.CreateInstance<HintTable>(services), services.GetRequiredService<NodeIndex>());
        table.Index = () => index.Current;
        return table;
    }

    /// <summary>The hints for a node.</summary>
    internal HintQueue For(string target) => _queues.GetOrAdd(target, name => new HintQueue(name, options, CurrentIndex, time, logger));

    /// <summary>Finds which of a range's keys are kept for somebody. Called in the turns of its replica.</summary>
    /// <exception cref="IOException">The index cannot be read.</exception>
    internal async ValueTask<HintedKeys> WatchAsync(int range, List<ObjectKey> keys)
    {
        var watch = new HintedKeys(this, range);
        ImmutableInterlocked.Update(ref _watches, watches => watches.Add(watch));
        try
        {
            foreach (var (_, queue) in Queues) watch.Keys.UnionWith(await queue.FindAsync(keys));
            return watch;
        }
        catch
        {
            watch.Dispose();
            throw;
        }
    }

    /// <summary>Frees the rows from before the node's start, once.</summary>
    /// <exception cref="IOException">The index cannot be read or written.</exception>
    internal async Task RemoveEarlierRunsAsync()
    {
        if (!_hasCleared && CurrentIndex() is { Run: > 0 } index) await HintRows.RemoveEarlierRunsAsync(index);
        _hasCleared = true;
    }

    internal bool HasAnyFor(string target) => _queues.TryGetValue(target, out var queue) && !queue.IsEmpty;

    void ICommitObserver.OnCommitted(in Commit commit) => Add(commit.Range, commit.Key, commit.Set, commit.StandIn, isNew: true);

    /// <summary>Notes a write that is durable in this node's replica and that others are to have, if there are any.</summary>
    internal void Add(int range, ObjectKey key, VersionSet set, StandIn? standIn, bool isNew = false)
    {
        if (standIn is null) return;
        foreach (var target in standIn.Targets)
        {
            if (target == silo.Name) continue;
            For(target).Add(range, key, set, standIn.N, isNew);
            foreach (var watch in _watches)
                if (watch.Range == range) watch.Keys.Add(key);
        }
    }

    /// <inheritdoc cref="HintQueue.TakeLeft"/>
    internal IEnumerable<int> TakeLeft() => _queues.Values.SelectMany(static queue => queue.TakeLeft());

    /// <summary>What is kept for whom.</summary>
    internal ImmutableArray<HintsView> View() => [.. Queues.Select(static queue => queue.Value.View())];

    private KeyIndex CurrentIndex() => Index?.Invoke() ?? _ownIndex.Value;

    /// <summary>The keys that had a hint, and all of their range that have got one since. Used in the turns of its replica.</summary>
    internal sealed class HintedKeys(HintTable table, int range) : IDisposable
    {
        public int Range => range;

        public HashSet<ObjectKey> Keys { get; } = [];

        public void Dispose() => ImmutableInterlocked.Update(ref table._watches, watches => watches.Remove(this));
    }
}

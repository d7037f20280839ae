using OrleansKv.Backup;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Pinning;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>
/// A node's registers as they were at a cut. Writes go on, so it keeps the state that the first later commit of each key replaces:
/// copy-on-write. <see cref="NodeHistory"/> guards those states with its lock.
/// </summary>
internal sealed class NodeCut(Guid id, CutState state, RingSnapshot ring, CatalogState catalog, Journal journal)
{
    /// <summary>Beyond this it keeps only the names of changed keys, and beyond twice this nothing.</summary>
    internal const long MaxBytes = 64 << 20;

    private const int BytesPerKey = 256;

    /// <summary>Null for a key whose state is not known.</summary>
    private readonly Dictionary<ObjectKey, VersionSet?> _before = [];
    private readonly TaskCompletionSource _released = new();
    private long _bytes;

    public Guid Id => id;

    public CutState State => state;

    public RingSnapshot Ring => ring;

    public CatalogState Catalog => catalog;

    public Task Released => _released.Task;

    /// <summary>The timestamp of its last use.</summary>
    public long UsedAt { get; set; }

    /// <summary>False if it was released before.</summary>
    public bool Release() => _released.TrySetResult();

    public void Keep(ObjectKey key, VersionSet? held)
    {
        if (_bytes > 2 * MaxBytes || _before.ContainsKey(key)) return;
        if (_bytes > MaxBytes || held?.Verify() == false) held = null;
        _before[key] = held;
        _bytes += BytesPerKey + (held is null ? 0 : ExchangeSize.Of(key, held));
    }

    /// <summary>A key that has no kept state had not changed when it was read.</summary>
    public VersionSet? StateOf(ObjectKey key, VersionSet read)
    {
        var state = journal.IsClosed ? null : _before.TryGetValue(key, out var before) ? before : _bytes > 2 * MaxBytes ? null : read;
        // The history does not name transaction tables, so nobody has waited for a commit that was in flight at the cut. The state before
        // it and the one after it are both valid, but all pages must get the same.
        if (RegisterRecords.IsInternal(key.Bucket)) _before.TryAdd(key, state);
        return state;
    }
}

/// <summary>Serves the node's part in cuts.</summary>
internal sealed class CutGrain(NodeHistory history, ParallelCommits commits, CoordinationOptions options, TimeProvider time)
    : PinnedGrain, ICutGrain
{
    public ValueTask<bool> AnnounceAsync() =>
        Waits.EndsWithinAsync(commits.PauseAsync(options.ReplicaTimeout), options.ReplicaTimeout / 2, time);

    public ValueTask<bool> HoldAsync(Guid cut, TimeSpan lease)
    {
        if (history.Hold(cut) is not { } held) return new(false);
        // Votes that waited for a time-out would end their proposers' terms.
        _ = ExpireAsync(held, lease < options.ReplicaTimeout / 2 ? lease : options.ReplicaTimeout / 2);
        return new(true);
    }

    public ValueTask<CutState?> ReleaseAsync(Guid cut) => new(history.Find(cut) is { } held && held.Release() ? held.State : null);

    public ValueTask<bool> EndAsync(Guid cut)
    {
        history.End(cut);
        return new(true);
    }

    private async Task ExpireAsync(NodeCut cut, TimeSpan lease)
    {
        if (!await Waits.EndsWithinAsync(cut.Released, lease, time)) history.End(cut.Id);
    }
}

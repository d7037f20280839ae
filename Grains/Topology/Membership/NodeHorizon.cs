// The reaping horizon is a watermark, by which a node finds out that it has started on an old copy of its store. Such a copy may hold
// versions whose tombstones the cluster has reaped, and repair would spread them again.
//
// Invariants:
// 1. After all nodes have confirmed a dead key, and before it is removed, each of them durably promises a number above all earlier ones.
//    Then each stores that this horizon is reached. So a copy that holds an older version of the key has a lower promise.
// 2. The promise and the reached horizon never fall. A node is behind while it knows of a reached horizon above its promise. Nodes tell
//    each other the horizon in the handshake, before any other call.
// 3. A node that is behind promises nothing, and withholds each range until it has removed the reaped versions from it. The withholding
//    begins in memory, without a wait for the disk.
// 4. A range is released only if it was cleared up to the latest known horizon. A later horizon withholds all ranges again.
// 5. A node that is behind raises its promise only when all ranges are cleared, so it is still behind after a crash.
// 6. A node without keys holds nothing that was reaped, so it adopts a horizon at once. The exception is an established member that has met
//    a peer which does not know the horizon yet, and could send it such versions.

using OrleansKv.Reaping;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Membership;

/// <summary>A node's promised and reached horizon. Safe on any thread.</summary>
internal sealed class NodeHorizon(
    NodeStates states, INodeStore store, CurrentRing ring, RangeCompleteness completeness, ILocalSiloDetails silo)
{
    private readonly StateKeeper<KeptHorizon> _keeper = states.KeeperOf<KeptHorizon>("horizon", GrainId.Create("reap", silo.Name));
    private readonly Lock _lock = new();

    /// <summary>The horizon that each peer last showed. These are the peers with which this process may exchange records.</summary>
    private readonly Dictionary<string, long> _shown = new(StringComparer.Ordinal);
    private volatile KeptHorizon _state = new();
    private volatile bool _mayHoldKeys;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The store's epoch at the start, or at the last promise since.</summary>
    private ulong _epoch;

    public KeptHorizon State => _state;

    /// <summary>Completes when something changes that no caller is about to save, or after <see cref="Wake"/>.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    /// <summary>A peer that may be behind too, and has not heard so. It could bring back what this node removes.</summary>
    public string? UnawarePeer
    {
        get
        {
            lock (_lock)
                return ring.Snapshot.Nodes.FirstOrDefault(node => _shown.GetValueOrDefault(node, long.MaxValue) < _state.Reached.Number);
        }
    }

    /// <summary>Called before the silo takes calls.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task LoadAsync()
    {
        (_state, _epoch) = (await _keeper.ReadAsync(), store.Actor.Epoch);
        _mayHoldKeys = store.Index?.Damage is not null || (await store.ListRangesAsync()).Any(range => range < ring.Snapshot.KeyRanges);
        if (_state.IsBehind) completeness.WithholdAll();
    }

    /// <summary>Called before a record is stored. A node that joins has had no part in the horizons of earlier rings.</summary>
    public void NoteRecord()
    {
        if (_mayHoldKeys) return;
        lock (_lock)
        {
            _mayHoldKeys = true;
            if (!_state.IsBehind) Change(_state with { Promised = Math.Max(_state.Promised, ReapHorizon.StartOf(ring.Snapshot.Version)) });
        }
    }

    /// <summary>True if this shows that the store is old. All ranges are withheld when it returns; it needs no disk for that.</summary>
    public bool Hear(string? peer, ReapHorizon horizon)
    {
        lock (_lock)
        {
            if (peer is not null) _shown[peer] = horizon.Number;
            var (before, isMember) = (_state, ring.Snapshot.Contains(silo.Name));
            // Two nodes may choose the same number at once.
            var isNews = (horizon.Number, horizon.Time).CompareTo((before.Reached.Number, before.Reached.Time)) > 0;
            if (isNews) Reach(horizon);
            // A node that has left has handed over all that it held.
            if (!isMember && !_state.IsBehind) _mayHoldKeys = false;
            return isNews && _state.IsBehind && _mayHoldKeys && isMember;
        }
    }

    /// <summary>False if the node is behind. The promise counts once it is saved.</summary>
    public bool Promise(long number)
    {
        lock (_lock)
        {
            if (_state.IsBehind) return false;
            (_state, _epoch) = (_state with { Promised = Math.Max(_state.Promised, number) }, store.Actor.Epoch);
            return true;
        }
    }

    /// <summary>Releases a range that is cleared of all that was reaped up to a horizon, unless a later horizon is known by now.</summary>
    public void Cleared(int range, ReapHorizon horizon)
    {
        lock (_lock)
            if (_state.Reached == horizon) completeness.Release(range);
    }

    /// <summary>The same for all ranges. It also raises the promise.</summary>
    public void ClearedAll(ReapHorizon horizon)
    {
        lock (_lock)
        {
            if (_state.Reached != horizon) return;
            Change(_state with { Promised = horizon.Number });
            completeness.ReleaseAll();
        }
    }

    /// <summary>False if the store did not take the state. For the turns of the reap grain.</summary>
    public Task<bool> SaveAsync() => _keeper.SaveAsync(_ => _state);

    public void Wake() => Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private void Reach(ReapHorizon horizon)
    {
        Invariants.Assert(horizon.Number >= _state.Reached.Number, "The reached horizon never falls.");
        var wasBehind = _state.IsBehind;
        _state = _state with { Reached = horizon };
        // A node that joins was no member when an earlier ring's horizon was promised, and peers hear of that one by one.
        var hadNoPart = !ring.Snapshot.Contains(silo.Name)
            || (ring.Snapshot.IsMoving && horizon.Number < ReapHorizon.StartOf(ring.Snapshot.Version));
        if (_state.IsBehind && !wasBehind && !_mayHoldKeys && (hadNoPart || UnawarePeer is null))
            _state = _state with { Promised = horizon.Number };
        if (_state.IsBehind) completeness.WithholdAll();
        Change(_state.IsBehind && !wasBehind ? _state with { LastOldEpoch = _epoch } : _state);
    }

    private void Change(KeptHorizon state)
    {
        Invariants.Assert(state.Promised >= _state.Promised, "The promised horizon never falls.");
        _state = state;
        Wake();
    }
}

/// <summary>What a node stores of the horizon.</summary>
internal sealed record KeptHorizon
{
    /// <summary>The store holds nothing that was reaped under a horizon up to this number.</summary>
    public long Promised { get; init; }

    /// <summary>The latest horizon that the node has heard of.</summary>
    public ReapHorizon Reached { get; init; } = ReapHorizon.None;

    /// <summary>While the node is behind: its later epochs began after it had started on the old store.</summary>
    public ulong LastOldEpoch { get; init; }

    internal bool IsBehind => Reached.Number > Promised;

    /// <summary>Whether an actor is the node itself, since it started on the old store. That needs no clock.</summary>
    public bool IsOwnSinceStart(Actor actor, string node) => actor.Node == node && actor.Epoch > LastOldEpoch;
}

using OrleansKv.Reaping;
using OrleansKv.Storage;
using OrleansKv.Storage.States;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Topology.Membership;

/// <summary>
/// Finds out that the node's store has gone back in time, as after a snapshot. To the store itself that looks like a restart. But its peers
/// remember a mark that it has never reached. Safe on any thread.
/// </summary>
internal sealed class NodeMarks(
    NodeStates states, INodeStore store, RingJournal journal, CurrentRing ring, RangeCompleteness completeness, ILocalSiloDetails silo,
    NodeHorizon horizon, Random random, TimeProvider time, ILogger<GossipGrain> logger)
{
    private readonly StateKeeper<KeptMarks> _keeper = states.KeeperOf<KeptMarks>("marks", GrainId.Create("gossip", silo.Name));
    private readonly Random _random = new(random.Next());
    private readonly Lock _lock = new();

    /// <summary>This node's mark, as each peer last showed it.</summary>
    private readonly Dictionary<string, StoreMark> _shown = new(StringComparer.Ordinal);
    private KeptMarks _marks = new();

    /// <summary>What this process has stored. What it read at its start may not be durable yet.</summary>
    private KeptMarks? _saved;
    private TaskCompletionSource? _wake;
    private volatile bool _hasWritten;
    private bool _isFirstRun;
    private long? _foundLateAt;

    /// <summary>The actor under which a lost run may have minted dots; null once that is ruled out.</summary>
    private volatile Tuple<Actor>? _doubted;

    /// <summary>The run that began when this process found the store old.</summary>
    private long? _foundInRun;

    /// <summary>The mark that peers may know.</summary>
    public StoreMark? Own => journal.DurableIdentity is { } identity ? Volatile.Read(ref _saved)?.MarkOf(identity) : null;

    /// <summary>What is known to be in the store.</summary>
    public KeptMarks? Stored => _keeper.Stored;

    private bool IsSaveDue => _hasWritten || !ReferenceEquals(_marks, _saved) || _marks.IsOld != completeness.IsOld;

    /// <summary>Called before the silo takes calls.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async Task LoadAsync()
    {
        var stored = await _keeper.ReadAsync();
        (_marks, _isFirstRun) = (stored.Begin(_random.NextInt64()), stored.Runs.IsEmpty);
        await horizon.LoadAsync();
        if (stored.IsOld) completeness.FoundOld();
        if (journal.DurableIdentity is not null && !IsKnownToAll()) _doubted = new(store.Actor);
        states.Written = name =>
        {
            if (name is RingJournal.StateName or NodeStates.Catalog) NoteWrite();
        };
    }

    /// <summary>The store has made something durable that others rely on. The mark follows in the background.</summary>
    public void NoteWrite()
    {
        if (_hasWritten) return;
        _hasWritten = true;
        Wake();
    }

    /// <summary>
    /// Called before a dot is minted. A restart goes on with the last epoch only if all members know of this run by then: one that is away
    /// may hold the dots of a lost run.
    /// </summary>
    public void RenewIfInDoubt(IDotCounter counter)
    {
        if (_doubted is { } doubted) counter.Renew(doubted.Item1);
    }

    /// <summary>True for so long after the store was found old, if the node had begun to count in quorums.</summary>
    public bool WasFoundLate(TimeSpan within)
    {
        lock (_lock) return _foundLateAt is { } at && time.GetElapsedTime(at) < within;
    }

    public MarkNote NoteFor(string peer)
    {
        lock (_lock)
        {
            // The peer must keep its proof until a crash cannot take the finding.
            var isSaved = _saved?.Runs[^1].Id == _marks.Runs[^1].Id && _saved.FormerIdentities == _marks.FormerIdentities;
            return new MarkNote(silo.Name, Own, _marks.Peers.GetValueOrDefault(peer), isSaved ? _shown.GetValueOrDefault(peer) : null)
            {
                Horizon = horizon.State.Reached is { Number: > 0 } reached ? reached : null,
            };
        }
    }

    /// <summary>A store that the note shows to be old counts for nothing when this returns. It needs no disk for that.</summary>
    public void Hear(MarkNote note)
    {
        lock (_lock)
        {
            _marks = _marks.Remember(note);
            if (note.Yours is { } mark) Check(_shown[note.From] = mark, note.From);
            Check(note.Horizon ?? ReapHorizon.None, note.From);
            if (_doubted is not null && _foundInRun is null && IsKnownToAll()) _doubted = null;
            if (IsSaveDue) Wake();
        }
    }

    /// <summary>The same for a horizon that comes with a call of reaping.</summary>
    public void Hear(ReapHorizon reached)
    {
        lock (_lock)
        {
            Check(reached, peer: null);
            if (IsSaveDue) Wake();
        }
    }

    /// <summary>Completes when there is something to save, or after <see cref="Wake"/>.</summary>
    public Task WaitAsync()
    {
        lock (_lock) return IsSaveDue ? Task.CompletedTask : (_wake ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
    }

    public void Wake()
    {
        lock (_lock)
        {
            _wake?.SetResult();
            _wake = null;
        }
    }

    /// <summary>Stores what has changed. After a failure it stays due. For the turns of the gossip grain.</summary>
    public async Task SaveAsync()
    {
        KeptMarks marks;
        lock (_lock)
        {
            if (!IsSaveDue) return;
            if (_hasWritten) (_hasWritten, _marks) = (false, _marks.Advance());
            var removed = ring.Snapshot.State.Former.Where(static former => former.WasRemoved).Select(static former => former.Node);
            marks = _marks = _marks with { IsOld = completeness.IsOld, Peers = _marks.Peers.RemoveRange(removed) };
        }

        // The new epoch is durable with the finding. The next start would see no reason for one.
        if (marks.IsOld) RenewIfInDoubt((await store.OpenRangeAsync(NodeStates.FirstRange, CancellationToken.None)).Counter);
        if (!await _keeper.SaveAsync(_ => marks)) return;
        lock (_lock) _saved = marks;
    }

    private bool IsKnownToAll() =>
        ring.Snapshot.Nodes.All(node => node == silo.Name || _shown.GetValueOrDefault(node)?.RunId == _marks.Runs[^1].Id);

    private void Check(StoreMark mark, string peer)
    {
        if (mark.Identity != journal.Record.Identity)
        {
            if (_marks.FormerIdentities.Contains(mark.Identity)) return;
            _marks = _marks.WithFormer(mark.Identity);
            // The meetings report a lost disk, and a new store counts for nothing until then. One that has run before counts already.
            if (!_isFirstRun) BecomeOld();
        }
        // Each peer shows the same loss. One refill makes up for all runs that are lost, unless this one has gone back too.
        else if (!_marks.HasPassed(mark) && (_foundInRun is null || _foundInRun == mark.RunId))
        {
            if (!completeness.IsOld) logger.StoreIsOld(silo.Name, peer);
            BecomeOld();
        }
    }

    /// <summary>Any node can show that the store is behind the horizon, also one that remembers no later mark.</summary>
    private void Check(ReapHorizon reached, string? peer)
    {
        if (!horizon.Hear(peer, reached)) return;
        logger.StoreIsBehind(silo.Name);
        BecomeOld();
        // Background work may have read a reaped version even while the node starts.
        _foundLateAt = time.GetTimestamp();
    }

    private void BecomeOld()
    {
        completeness.FoundOld();
        if (completeness.Comparing.IsCompleted) _foundLateAt = time.GetTimestamp();
        // The clock, because a snapshot with memory brings the state of the random numbers back too.
        _marks = _marks.Begin(_random.NextInt64() ^ time.GetUtcNow().UtcTicks);
        (_foundInRun, _doubted) = (_marks.Runs[^1].Id, new(store.Actor));
    }
}

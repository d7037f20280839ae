using OrleansKv.Coordination.Quorums;

namespace OrleansKv.Coordination.Transactions;

/// <summary>What a node's transactions share in order to commit in one round. Safe on any thread.</summary>
internal sealed class ParallelCommits(Peers peers)
{
    /// <summary>A failed snapshot costs a staging transaction its attempt, which is about as much as so many others have saved.</summary>
    private const int SnapshotMissCost = 4;

    private readonly Lock _lock = new();

    /// <summary>It begins at random, like the ids of a link, so that no other node or process comes to the same numbers.</summary>
    private long _number = -1 - peers.Links.NextRandom();
    private long _highestTerm;
    private int _staging;
    private TimeSpan _pausedUntil;
    private TaskCompletionSource? _drained;

    /// <summary>Whether all nodes understand entries with the coordinator's number.</summary>
    public bool AreAllowed => peers.Level >= FeatureLevel.PeerProof;

    /// <summary>Whether the snapshots beside writes have lately succeeded.</summary>
    public HitRate Snapshots { get; } = new(SnapshotMissCost, limit: 4 * SnapshotMissCost, margin: 4 * SnapshotMissCost);

    /// <summary>Whether more are staging than one caller has: its last transaction, and its next.</summary>
    public bool AreMany => Volatile.Read(ref _staging) > 2;

    public long NextNumber() => Interlocked.Decrement(ref _number);

    /// <summary>
    /// A term that the proposers will hardly have passed when a new transaction arrives. If one has, the commit takes another round. Terms
    /// follow the clock, unless proposers have competed or a restore has raised them.
    /// </summary>
    public long LastTerm() =>
        Math.Max(Volatile.Read(ref _highestTerm), CasPaxos.TermAfter(0, peers.Time.GetUtcNow()) + CasPaxos.BallotsPerTerm);

    public void NoteBallot(long ballot)
    {
        if (ballot - CasPaxos.BallotsPerTerm < Volatile.Read(ref _highestTerm)) return;
        lock (_lock) _highestTerm = Math.Max(_highestTerm, CasPaxos.TermOf(ballot));
    }

    /// <summary>Counts a staging entry until <see cref="EndStaging"/>. False during a pause.</summary>
    public bool TryBeginStaging()
    {
        lock (_lock)
        {
            if (peers.Time.GetElapsedTime(0) < _pausedUntil) return false;
            _staging++;
            return true;
        }
    }

    public void EndStaging()
    {
        TaskCompletionSource? drained;
        lock (_lock)
        {
            if (--_staging > 0) return;
            (drained, _drained) = (_drained, null);
        }

        drained?.SetResult();
    }

    /// <summary>Makes no staging entries for a time. Completes when the earlier ones are decided.</summary>
    public Task PauseAsync(TimeSpan duration)
    {
        lock (_lock)
        {
            _pausedUntil = peers.Time.GetElapsedTime(0) + duration;
            return _staging == 0 ? Task.CompletedTask : (_drained ??= new()).Task;
        }
    }
}

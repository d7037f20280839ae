using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Writes;

/// <summary>
/// Watches replicas that were given up while they were minting a write's dot, or whose stores refused it. One that stored the write after all has made
/// a second version of it, next to the one that another replica minted meanwhile: one write would show as two siblings. So the
/// replicas are told that the version that was kept stands for both; where none was kept, that the first one stands for all. Under
/// last-write-wins the later one wins by itself.
/// </summary>
/// <remarks>
/// A replica whose answer never comes, because its node died after it had stored the write, can still leave a second sibling, unless the
/// write has an id.
/// </remarks>
internal sealed class LateMints(
    Peers peers, ReadRepair repairs, DataTarget target, WritePolicy policy, int range, ImmutableArray<ReplicaReference> replicas)
{
    /// <summary>The versions that nothing has replaced yet.</summary>
    private readonly List<WriteReply> _made = [];
    private readonly List<Task> _watched = [];
    private readonly List<string> _unanswered = [];

    /// <summary>What stands for the write: the first version that was stored late, until one is kept.</summary>
    private WriteReply? _standing;

    /// <summary>The write has an id. A join then chooses among its versions, and no other choice may be made: both could go.</summary>
    public bool HasReceipts { get; init; }

    /// <summary>Takes note of a version that a replica has made.</summary>
    /// <param name="minted">Where the store did not take it, another write that was built on it may have taken it along.</param>
    /// <param name="isKept">True for the one that the client is told of.</param>
    public void Add(WriteReply minted, bool isKept = false)
    {
        if (minted.Set is null) return;
        _made.Add(minted);
        if (isKept || (_standing is null && minted.Status == WriteStatus.Stored)) _standing = minted;
        if (_standing is null) return;
        foreach (var late in _made)
            if (late != _standing && policy.ShowsDuplicates) Replace(late, _standing);
        _made.Clear();
        _made.Add(_standing);
    }

    /// <summary>Waits for the answer of a replica that was given up.</summary>
    public void Watch(string node, Task<WriteReply> call) => _watched.Add(WatchAsync(node, call));

    /// <summary>True if a seen version is of this write, or came from a silent minter after the read before the write.</summary>
    public bool MayBeAmong(CausalContext seen, CausalContext before) => _made.Exists(made => seen.Contains(made.Dot))
        || seen.Vector.Select(static entry => new Dot(entry.Actor, entry.Counter)).Concat(seen.Dots)
            .Any(dot => _unanswered.Contains(dot.Actor.Node) && !before.Contains(dot));

    /// <summary>Waits for those answers, and returns the version that stands for the write; null if none is known to be stored.</summary>
    public async Task<WriteReply?> FindStoredAsync(TimeSpan wait)
    {
        await Waits.EndsWithinAsync(Task.WhenAll(_watched), wait, peers.Time);
        return _standing;
    }

    private async Task WatchAsync(string node, Task<WriteReply> call)
    {
        _unanswered.Add(node);
        try
        {
            Add(await call);
            _unanswered.Remove(node);
        }
        catch (Exception)
        {
            // The quorum has said already that this replica did not take the write.
        }
    }

    private void Replace(WriteReply late, WriteReply kept)
    {
        // Its minter may have forgotten a version that the store refused, and its next dot would then count as having replaced it. A join
        // would drop the twin too, so the receipt must not spread from here. A write that took the version along has the receipt.
        if (HasReceipts && late.Status != WriteStatus.Stored) return;
        var set = HasReceipts ? VersionSets.Sync(kept.Set!, late.Set!) : Withdraw(late, kept);
        var repair = new MergeCommand(target.Key, set, target.Bucket.Conflict, peers.Replicas.Ring.VersionOf(range));
        foreach (var replica in replicas)
            if (peers.StandingOf(replica.Node) < Standing.Down) repairs.Start(replica, repair, yields: false);
    }

    private static VersionSet Withdraw(WriteReply late, WriteReply kept)
    {
        // All that the write left, as when it is spread: the version that it is to stand beside alone may be one that it replaced.
        var context = kept.Set!.Context.With(late.Dot, VersionOf(late).Written);
        var siblings = kept.Set.Siblings.RemoveAll(sibling => sibling.Dot == late.Dot);
        return kept.Set with { Context = context, Siblings = siblings };
    }

    private static VersionedValue VersionOf(WriteReply minted) => minted.Set!.Siblings.First(sibling => sibling.Dot == minted.Dot);
}

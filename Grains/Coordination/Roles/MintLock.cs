// The mint lock orders the conditional writes and custom merges of a range when coordinators disagree about its first home replica. It is
// the mutual exclusion of Ricart and Agrawala (1981) among the first three home replicas. A replica keeps each permission until its giver
// asks for the lock (Carvalho and Roucairol, 1983), so a steady minter sends nothing.
//
// Invariants:
// 1. Of two such replicas that answer each other in time, only one mints at any moment. A replica that gives its permission drops the one
//    that it held from the asker, and answers when its admitted writes have ended.
// 2. Requests are ordered by ticket and then by node name. A request waits only for earlier ones, so there is no deadlock.
// 3. A replica that may be ahead says so with its permission. The new holder then reads each key from it before it mints, because the
//    coordinator's read may have missed the last version.
// 4. A permission holds only in the tenure in which it was requested. A node that has handed over its roles asks again before it mints.
// 5. A replica that is down or does not answer in time is passed over, so the lock never makes a range unwritable. The price is that a
//    crash, a stall or a partition can let two conditional writes both succeed. Linearizable buckets use consensus instead.

using OrleansKv.Coordination.Quorums;
using OrleansKv.Topology.Membership;

namespace OrleansKv.Coordination.Roles;

/// <summary>One replica's side of a range's mint lock. It must be created in one of the replica's turns.</summary>
internal sealed class MintLock(int range, Peers peers) : IMintLock
{
    /// <summary>The third home replica mints while one node is dead and another restarts.</summary>
    private const int Candidates = 3;

    private readonly Turns _turns = new();
    private readonly Dictionary<string, Permission> _permissions = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (SiloAddress? Silo, long Tenure)> _askers = new(StringComparer.Ordinal);

    /// <summary>
    /// The replicas that last said that they may be ahead. An entry outlasts its permission, for the writes that were admitted under it.
    /// </summary>
    private readonly HashSet<string> _ahead = new(StringComparer.Ordinal);

    /// <summary>The end of each write under way, and the acquisition that lets it begin.</summary>
    private readonly Dictionary<Task, Task> _writes = [];
    private (long Version, string[] Nodes)? _rivals;
    private Task _acquiring = Task.CompletedTask;
    private long _highestTicket;
    private long _ticket;
    private long _repairedIn;
    private TimeSpan? _mintedAt;

    public bool IsRepaired
    {
        get => _repairedIn == peers.Tenure.Number;
        set => _repairedIn = value ? peers.Tenure.Number : 0;
    }

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    /// <summary>The coordinator must still be waiting when a silent replica has been passed over.</summary>
    private TimeSpan Patience => Waits.Whole(peers.Options.ReplicaTimeout * 0.75);

    public async Task<WriteReply> MintAsync(WriteCommand command, Func<WriteCommand, Task<WriteReply>> mint)
    {
        await _turns;
        var began = Now;
        peers.Tenure.NoteMint();
        if (_acquiring.IsCompleted && Array.Exists(Rivals(), IsToBeAsked)) _acquiring = AcquireAsync();
        var (ended, acquiring) = (new TaskCompletionSource(), _acquiring);
        _writes.Add(ended.Task, acquiring);
        try
        {
            await acquiring;
            // No read comes before a custom merge, so it cannot do without the writes that this node missed while it was away.
            var asksAll = !IsRepaired && command.Conflict == ConflictPolicy.Merge;
            // Wait for a silent replica only once, or the coordinator would time out on this one too.
            var wait = Waits.Whole(TimeSpan.FromTicks(Math.Max((Patience - (Now - began)).Ticks, Patience.Ticks / 5)));
            if (asksAll || _ahead.Count > 0) command = await CatchUpAsync(command, asksAll, wait);
            return await mint(command);
        }
        finally
        {
            _mintedAt = Now;
            _writes.Remove(ended.Task);
            ended.SetResult();
        }
    }

    public async Task<bool> YieldAsync(string node, long ticket, long tenure)
    {
        await _turns;
        _highestTicket = Math.Max(_highestTicket, ticket);
        // A request waits only for earlier ones, so there is no deadlock.
        if (_ticket < ticket || (_ticket == ticket && string.CompareOrdinal(peers.Node, node) < 0)) await _acquiring;
        _permissions.Remove(node);
        _askers[node] = (peers.Nodes.AddressOf(node), tenure);
        var writes = Task.WhenAll(_writes.Where(static write => write.Value.IsCompleted).Select(static write => write.Key));
        return !await Waits.EndsWithinAsync(writes, Patience, peers.Time) || Now - _mintedAt < peers.Options.CatchUpTime;
    }

    /// <summary>The other replicas that may mint. While the range moves, both preference lists count.</summary>
    private string[] Rivals()
    {
        var ring = peers.Ring.Snapshot;
        if (_rivals is { } known && known.Version == ring.Version) return known.Nodes;
        var layout = ring.LayoutOf(range);
        _rivals = (ring.Version, [.. layout.From.Take(Candidates).Union(layout.To.Take(Candidates)).Where(node => node != peers.Node)]);
        _ahead.IntersectWith(_rivals.Value.Nodes);
        return _rivals.Value.Nodes;
    }

    /// <summary>
    /// A node that still catches up, or has handed over its roles, is slow to answer. It holds no permission and mints nothing, unless it
    /// has asked for the lock since.
    /// </summary>
    private bool MayMint(string node)
    {
        if (!peers.Links.To(node).IsUp()) return false;
        var (silo, tenure) = _askers.GetValueOrDefault(node);
        // A node that others may skip must skip nobody, or two could skip each other.
        if (peers.Tenure.IsKnownToAll && peers.ConditionOf(node)?.Handover is > 0 and var handover) return tenure >= handover;
        return peers.RoleOf(node) < RoleRank.Resigned || peers.RoleOf(peers.Node) > RoleRank.Holds
            || peers.Nodes.Resigned.IsStopping(node) || Equals(silo, peers.Nodes.AddressOf(node));
    }

    private bool IsToBeAsked(string node) =>
        (_permissions.GetValueOrDefault(node) is not { } held || Now >= held.Until || held.Tenure != peers.Tenure.Number)
        && MayMint(node);

    private async Task AcquireAsync()
    {
        _ticket = ++_highestTicket;
        // An earlier request may take a permission back before the others have come.
        while (Array.FindAll(Rivals(), IsToBeAsked) is { Length: > 0 } missing)
            await Waits.EndsWithinAsync(Task.WhenAll(missing.Select(AskAsync)), Patience, peers.Time);
    }

    private async Task AskAsync(string node)
    {
        var permission = _permissions[node] = new Permission(peers.Tenure.Number) { Until = Now + peers.Options.ReplicaTimeout + Patience };
        var link = peers.Links.To(node);
        if (!await link.ProveAsync()) return;
        var call = new YieldCall(peers.Node, range, _ticket) { Tenure = permission.Tenure };
        if (await link.CallAsync(call, peers.Options.RequestTimeout) is not RoleReply reply) return;
        if (reply.IsAhead) _ahead.Add(node);
        else _ahead.Remove(node);
        permission.Until = reply.IsAhead ? permission.Until + peers.Options.CatchUpTime : TimeSpan.MaxValue;
    }

    /// <summary>The coordinator has read before the lock came here, and may have missed the last holder's last version.</summary>
    private async Task<WriteCommand> CatchUpAsync(WriteCommand command, bool asksAll, TimeSpan wait)
    {
        // Each write is on two replicas. So one that is slow to answer can be left out, unless another is down.
        var up = Array.FindAll(Rivals(), node => peers.Links.To(node).IsUp());
        var needsAll = Rivals().Count(MayMint) < Rivals().Length - 1;
        // No replica refuses the highest ring version as stale. Their versions count under any ring.
        var sets = await Task.WhenAll(up.Where(node => (asksAll || _ahead.Contains(node)) && (needsAll || MayMint(node)))
            .Select(node => peers.Replicas.Fallback(range, node).ReadBesideAsync(command.Key, long.MaxValue, wait, peers.Time)));
        var known = sets.Aggregate(command.Known ?? VersionSet.Empty, (all, set) => VersionSets.Sync(all, set, command.Conflict));
        return command with { Known = known };
    }

    private sealed record Permission(long Tenure)
    {
        /// <summary>When a replica that was ahead, or gave no answer, is asked again.</summary>
        public TimeSpan Until { get; set; }
    }
}

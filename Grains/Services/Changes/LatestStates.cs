using OrleansKv.Changes;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Services.Changes.Journals;

namespace OrleansKv.Services.Changes;

/// <summary>
/// Reads the states of changed keys, with one message for each node. A state is delivered only once a quorum holds it. So no later read or
/// delivery shows an older one, and one lost disk does not take it back. Used in the turns of the journal grain.
/// </summary>
internal sealed class LatestStates(Peers peers, JournalCalls calls, VersioningOptions versioning)
{
    private const int RepairsAtOnce = 64;

    /// <summary>Replicas usually differ because the write is still on its way. They get these pauses before they are repaired.</summary>
    private static readonly ImmutableArray<int> PauseMilliseconds = [0, 1, 2, 4, 8, 16];

    /// <summary>The time by which values expire, in Unix milliseconds. The node that numbered an expiry may be ahead.</summary>
    public long TimeOf(FeedCursor cursor, long latestEntry = 0)
    {
        var now = peers.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var latest = Math.Max(latestEntry, cursor.Nodes.Values.Max(static node => node.Position.Number)) / 1_000;
        // Numbers never fall, so one from a wrong clock may stay ahead for a year. Its node is within a second of this one by now.
        return latest > now + (long)versioning.MaxClockDrift.TotalMilliseconds ? now + 1_000 : Math.Max(latest, now);
    }

    public async Task<bool> HasQuorumAsync(FeedQuery query, int range)
    {
        var probe = new KeyState((query.Stored, "?"), range, peers.Ring.Snapshot, query.Properties.N);
        await FetchAsync(query, [probe], withValues: false);
        return probe.HasQuorum;
    }

    /// <summary>Sets the keys' states and outcomes. With a cursor, it finds the states that the reader has already.</summary>
    public async Task ReadAsync(FeedQuery query, List<KeyState> keys, FeedCursor? cursor, long at)
    {
        var isLinearizable = query.Properties.Consistency == Consistency.Linearizable;
        // A cell's expiry is among its bytes.
        keys = keys[..await FetchAsync(query, keys, withValues: query.Detail != FeedDetail.Names || query.HasCells)];
        foreach (var key in keys)
        {
            if (key.HasQuorum)
            {
                var isKnown = cursor is not null && (!isLinearizable || key.IsChosen) && IsDuplicate(query, key, cursor, at);
                key.Outcome = isKnown ? KeyOutcome.Duplicate : KeyOutcome.Settled;
            }
            else
            {
                key.Outcome = cursor is null || key.Homes.Any(home => calls.IsUp(home) && !key.HasAnswered(home)) ? KeyOutcome.Failed
                    : isLinearizable || key.Set.IsNothing || !HasSecondHolder(query, key) ? KeyOutcome.Unknown
                    : KeyOutcome.Provisional;
            }
        }

        if (isLinearizable) return;
        await SettleAsync(query, keys.FindAll(key => key.Outcome == KeyOutcome.Settled && !IsHeld(query, key, key.Set)));
    }

    /// <summary>So many home replicas meet every majority, and every read with the bucket's R.</summary>
    private static int Needed(FeedQuery query, KeyState key) =>
        Math.Max(key.Majority, key.Homes.Length - QuorumArithmetic.Resolve(query.Properties.R, query.Properties.N) + 1);

    private bool IsDuplicate(FeedQuery query, KeyState key, FeedCursor cursor, long at)
    {
        var (stamp, beforeStart) = (JournalEntry.Of(key.Key, key.Set, peers.Deletions.CutoffOf(key.Key), at).Stamp, 0);
        foreach (var (node, (_, entry, served, _)) in key.AtHome)
        {
            var (position, deliveredAfter, isStart, _) = cursor.Of(node);
            if (served != stamp || entry.Run == 0 || entry.Run != position.Run || entry.Number > position.Number) continue;
            if (entry.Number > deliveredAfter) return true;
            if (isStart) beforeStart++;
        }
        return beforeStart >= Needed(query, key);
    }

    private bool Covers(FeedQuery query, KeyState key, HeldState held, VersionSet set)
    {
        var own = VersionSets.Reduce(peers.Deletions.Apply(key.Key, held.Reply.Set ?? VersionSet.Empty), query.Properties.Conflict);
        return VersionSets.AreEqual(VersionSets.Sync(own, peers.Deletions.Apply(key.Key, set), query.Properties.Conflict), own);
    }

    /// <summary>
    /// Without a quorum, the state may be older than one that was delivered. If its only holder were then lost, no journal would name the
    /// key again. A bucket with W = 1 takes that risk.
    /// </summary>
    private bool HasSecondHolder(FeedQuery query, KeyState key) => key.Answers.Count(answer => Covers(query, key, answer.Held, key.Set))
        >= Math.Min(2, QuorumArithmetic.Resolve(query.Properties.W, key.Homes.Length));

    private bool IsHeld(FeedQuery query, KeyState key, VersionSet set)
    {
        var lacking = key.AtHome.Where(answer => !Covers(query, key, answer.Held, set)).ToList();
        if (lacking.Count == 0 || key.AtHome.Count() - lacking.Count >= Needed(query, key)) return true;
        // The key may be being reaped, which a repair would undo.
        return set.EndsAt() <= peers.Time.GetUtcNow() && key.Homes.All(key.HasAnswered)
            && lacking.TrueForAll(static answer => answer.Held.Reply.Status == ReadStatus.Missing);
    }

    private async Task SettleAsync(FeedQuery query, List<KeyState> open)
    {
        var began = peers.Time.GetTimestamp();
        foreach (var pause in PauseMilliseconds)
        {
            if (open.Count == 0 || peers.Time.GetElapsedTime(began).TotalMilliseconds > 2 * PauseMilliseconds[^1]) break;
            await Task.Delay(TimeSpan.FromMilliseconds(pause), peers.Time);
            var again = open.ConvertAll(static key => key.Anew());
            await FetchAsync(query, again, withValues: query.HasCells);
            // Against the first state, so that a key which keeps changing is delivered too.
            open = [.. open.Where((key, i) => !again[i].HasQuorum || !IsHeld(query, again[i], key.Set))];
        }

        open.ForEach(static key => key.Outcome = KeyOutcome.Later);
        foreach (var some in open.Chunk(RepairsAtOnce))
        {
            var whole = some.Select(static key => key.Anew()).ToList();
            var read = await FetchAsync(query, whole, withValues: true);
            await Task.WhenAll(some.Take(read).Select((key, i) => RepairAsync(query, key, whole[i])));
            if (read < some.Length || peers.Time.GetElapsedTime(began) > peers.Options.ReplicaTimeout / 2) return;
        }
    }

    /// <summary>A read repair that is waited for.</summary>
    private async Task RepairAsync(FeedQuery query, KeyState key, KeyState whole)
    {
        key.Outcome = KeyOutcome.Failed;
        if (!whole.HasQuorum || key.Answers.Exists(answer => !whole.HasAnswered(answer.Node))) return;
        var merge = new MergeCommand(key.Key, whole.Set, query.Properties.Conflict, key.Wanted.RingVersion);
        var holds = await Task.WhenAll(whole.AtHome.Select(async answer =>
            Covers(query, whole, answer.Held, whole.Set) || await calls.TryAsync(answer.Node, () => MergeAsync(answer.Node))));
        if (holds.Count(static isStored => isStored) < Math.Min(key.Majority, key.Homes.Length)) return;
        key.Outcome = KeyOutcome.Settled;
        key.Set = query.Detail == FeedDetail.Names && !query.HasCells ? whole.Set.WithoutValues() : whole.Set;

        async ValueTask<bool> MergeAsync(string node) =>
            await peers.Replicas.Fallback(key.Wanted.Range, node).MergeAsync(merge) == WriteStatus.Stored;
    }

    /// <summary>Asks the keys' home replicas and sources. Returns how many of the keys fit into the answers.</summary>
    private async Task<int> FetchAsync(FeedQuery query, List<KeyState> keys, bool withValues)
    {
        var count = keys.Count;
        var byNode = keys.SelectMany(static (key, i) => key.Homes.Union(key.Sources).Select(node => (Node: node, Index: i)))
            .ToLookup(static each => each.Node, static each => each.Index);
        var share = (int)Math.Min(query.MaxBytes, (long)query.MaxBytes * query.Properties.N / Math.Max(1, byNode.Count));
        await Task.WhenAll(byNode.Select(async asked =>
        {
            var request = new StatesRequest(query.Stored, [.. asked.Select(i => keys[i].Wanted)], withValues, share);
            var states = await calls.AskAsync(asked.Key, query, journal => journal.FetchAsync(request));
            if (states.IsDefault) return;
            if (states.Length < request.Keys.Length) count = Math.Min(count, asked.ElementAt(states.Length));
            foreach (var (index, held) in asked.Zip(states))
            {
                if (held.Reply.Deletion is { } deletion) peers.Deletions.Learn([deletion]);
                if (held.Reply.Status == ReadStatus.StaleRing) _ = peers.Sync?.WithAsync(asked.Key);
                else if (!withValues || held.Reply.Set?.Verify() != false) keys[index].Answers.Add((asked.Key, held));
            }
        }));
        foreach (var key in keys)
            foreach (var (_, held) in key.Answers)
                if (held.Reply.Set is { } set)
                    key.Set = VersionSets.Sync(key.Set, peers.Deletions.Apply(key.Key, set), query.Properties.Conflict);
        return count;
    }
}

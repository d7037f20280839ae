// Reaping is the garbage collection of dead keys: tombstones and expired values. It must never let an older value come back. These
// invariants hold:
//
// 1. A key is dead only by the slowest clock of the nodes that answered, and after its grace period if it needs one.
// 2. A key is removed only after two confirmations. Each finds the same version set on all home replicas, with no write in flight, and no
//    copy on any other node that answered.
// 3. A plain key is confirmed only while all nodes answer. If one is absent or the ring changes, its confirmations start again.
// 4. The confirmations are ConfirmedFor apart, so that older versions in flight have arrived, and a link's backlog adds to that. Without a
//    link, two seconds are enough for a register and for a value that replaced nothing.
// 5. Nothing is reaped while the range moves or a restore runs. A replica checks the range's version, the digest and the writes in flight,
//    and starts the removal, all in one turn.
// 6. A watermark is durable before the removal. For registers it is the acceptor's floor, which refuses late messages. For plain keys it is
//    the horizon, which exposes an old copy of a store.
// 7. The first home replica removes its copy last. If another one fails to remove its copy, anti-entropy spreads the dead key again.

using System.Collections.Concurrent;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage.Index;

namespace OrleansKv.Services.Reaping;

/// <summary>The reapers of a node's active replicas, by range.</summary>
internal sealed class RangeReapers : ConcurrentDictionary<int, RangeReaper>;

/// <summary>What a round has found and done in a range.</summary>
/// <param name="Pending">Keys that end.</param>
/// <param name="Confirmed">Those that wait for their second confirmation.</param>
/// <param name="Reaped">Keys that all home replicas have removed.</param>
internal readonly record struct ReapTally(long Pending, int Confirmed, int Reaped);

/// <summary>
/// Reaps a range at its first home replica. It pages through the hashes of all keys that ended before the round's time. Construct it in a
/// turn of the replica.
/// </summary>
internal sealed class RangeReaper(Replica replica, ReplicaIndexes indexes, ReplicaCheck check, ReplicaReaping own, Peers peers)
{
    private readonly Turns _turns = new();
    private readonly EndQueue[] _queues = [.. IndexedKey.EndQueues.Select(static traits => new EndQueue(traits))];

    /// <summary>Earlier confirmations do not count: the index may have missed that they were withdrawn.</summary>
    private TimeSpan _validFrom = peers.Time.GetElapsedTime(0);

    private int Range => replica.Id.Range;

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    /// <summary>It may be called on any thread. If it throws, nothing was removed that was not confirmed.</summary>
    public async Task<ReapTally> RunAsync(ReapRound round)
    {
        await _turns;
        var (status, keys) = await check.PrepareAsync(round.Ring.VersionOf(Range), withLeaves: false);
        if (status != ExchangeStatus.Ok) return default;
        var buckets = keys!.Buckets.Where(static bucket => bucket.Totals.Ending > 0).Select(static bucket => bucket.Name)
            .Where(bucket => check.ReplicasOf(bucket) is > 0 and var n && MayReap(round, n)).ToHashSet();
        var (confirmed, reaped) = (0, 0);
        foreach (var queue in buckets.Count > 0 ? _queues : [])
        {
            await foreach (var page in queue.PagesAsync(keys, round, buckets))
            {
                var byDue = page.Select(key => key.ConfirmedAt < _validFrom ? key with { ConfirmedAt = null } : key)
                    .ToLookup(key => buckets.Contains(key.Key.Bucket) && round.IsDue(key));
                var (agreed, removed) = byDue.Contains(true) ? await ReapAsync(round, keys, [.. byDue[true]]) : default;
                (confirmed, reaped) = (confirmed + byDue[false].Count(round.IsConfirmed) + agreed - removed, reaped + removed);
                await Task.Yield();
            }

            confirmed += queue.SkippedConfirmed;
        }

        return new ReapTally(keys.Sum(static totals => totals.Ending), confirmed, reaped);
    }

    /// <summary>While the range moves, a new replica may get an older value from one source, and never the dead key from another.</summary>
    private bool MayReap(ReapRound round, int n) => !round.Ring.Moves(Range) && HomesOf(round, n).All(round.Ranges.ContainsKey);

    private string[] HomesOf(ReapRound round, int n) => [.. round.Ring.LayoutOf(Range).ReadList.Take(n)];

    private async Task<(int Agreed, int Reaped)> ReapAsync(ReapRound round, RangeKeys keys, List<IndexedKey> page)
    {
        ImmutableArray<KeyDigest> digests = [.. page.Select(static key => key.Held)];
        var nodes = round.Ranges.Where(node => node.Value.Contains(Range)).Select(static node => node.Key);
        var holders = await Task.WhenAll(nodes.Select(node => ConfirmAsync(round, node, digests)));
        var (agreed, reaped) = (0, 0);
        foreach (var bucket in page.GroupBy(static key => key.Key.Bucket))
        {
            var homes = HomesOf(round, check.ReplicasOf(bucket.Key));
            var atHome = Array.FindAll(holders, holder => homes.Contains(holder.Node));
            List<IndexedKey> changed = [], twice = [];
            foreach (var key in bucket)
            {
                var hash = key.Hash;
                var isAgreed = atHome.Length == homes.Length && holders.All(each => each.Agrees(hash, homes.Contains(each.Node)));
                if (isAgreed) agreed++;
                if (isAgreed && round.IsConfirmed(key)) twice.Add(key);
                else if (isAgreed || key.ConfirmedAt is not null) changed.Add(key with { ConfirmedAt = isAgreed ? Now : null });
            }

            await SaveAsync(round, keys, changed);
            var (removable, floor) = await FindRemovableAsync(round, keys, twice);
            if (removable.IsEmpty) continue;
            var removal = new PageRemoval(round.Ring.VersionOf(Range), bucket.Key, removable, floor, Lookups: 0);
            reaped += await RemoveAsync(round, atHome, removal);
        }

        return (agreed, reaped);
    }

    private async ValueTask SaveAsync(ReapRound round, RangeKeys keys, List<IndexedKey> changed)
    {
        try
        {
            await keys.ConfirmAsync(changed);
        }
        catch (IOException) when (changed.Exists(static key => key.ConfirmedAt is null))
        {
            // This also voids the confirmations of registers that had to stay, which are dated up to ConfirmedFor ahead.
            _validFrom = Now + round.Options.ConfirmedFor;
            throw;
        }
    }

    /// <summary>Those confirmed keys that may go now, and their highest ballot; 0 for plain keys.</summary>
    private async ValueTask<(ImmutableArray<KeyDigest> Keys, long Floor)> FindRemovableAsync(
        ReapRound round, RangeKeys keys, List<IndexedKey> confirmed)
    {
        using var held = await indexes.WatchAsync(confirmed.Where(static key => key.Is(KeyTraits.Register)).Select(static key => key.Hash));
        var (removable, staying, floor) = (ImmutableArray.CreateBuilder<KeyDigest>(), new List<IndexedKey>(), 0L);
        foreach (var key in confirmed)
        {
            if (await BallotOfAsync(key, held, round.Time) is { } ballot)
            {
                removable.Add(key.Held);
                floor = Math.Max(floor, ballot);
            }
            // A confirmation that is dated ahead keeps the next rounds from reading the key again.
            else staying.Add(key with { ConfirmedAt = Now + round.Options.ConfirmedFor });
        }

        await keys.ConfirmAsync(staying);
        return (removable.ToImmutable(), floor);
    }

    /// <summary>0 for a plain key. Null if the key must stay.</summary>
    private async ValueTask<long?> BallotOfAsync(IndexedKey key, WatchedKeys held, DateTimeOffset now)
    {
        if (!key.Is(KeyTraits.Register)) return 0;
        var record = await own.ReadRemovableAsync(key.Key, now);
        // The ballot of a write since the confirmation would raise the floor above accepts that are on their way.
        return !replica.InFlight.Contains(key.Key) && held.Holds(key.Held) ? record?.Ballot : null;
    }

    private async Task<Holder> ConfirmAsync(ReapRound round, string node, ImmutableArray<KeyDigest> keys)
    {
        var version = round.Ring.VersionOf(Range);
        var reply = await WaitAsync(round, node == peers.Node ? own.ConfirmAsync(version, keys) : At(node).ConfirmAsync(version, keys));
        return reply.Status == ExchangeStatus.Ok
            ? new Holder(node, [.. reply.Missing], [.. reply.Differing], reply.Lookups)
            : throw new ExchangeFailedException($"node {node} cannot say what it holds of range {Range}: {reply.Status}");
    }

    /// <summary>Removes the keys at the other home replicas, and then the own copy of those that all have removed.</summary>
    private async Task<int> RemoveAsync(ReapRound round, Holder[] homes, PageRemoval removal)
    {
        var others = await Task.WhenAll(homes.Where(home => home.Node != peers.Node).Select(async home =>
            (await WaitAsync(round, At(home.Node).RemoveAsync(removal with { Lookups = home.Lookups }))).ToHashSet()));
        var last = removal with
        {
            Keys = [.. removal.Keys.Where(key => others.All(removed => removed.Contains(key.Key)))],
            Lookups = homes.Single(home => home.Node == peers.Node).Lookups,
        };
        return last.Keys.IsEmpty ? 0 : (await own.RemoveAsync(last, isLastCopy: true)).Length;
    }

    private IReapPageGrain At(string node) => peers.Grains.Replica<IReapPageGrain>(Range, node);

    private Task<T> WaitAsync<T>(ReapRound round, ValueTask<T> call) => call.AsTask().WaitAsync(round.Options.CallTimeout, peers.Time);

    private sealed record Holder(string Node, HashSet<ulong> Missing, HashSet<ulong> Differing, long Lookups)
    {
        public bool Agrees(ulong key, bool isHome) => !Differing.Contains(key) && Missing.Contains(key) != isHome;
    }
}

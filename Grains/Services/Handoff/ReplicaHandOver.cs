using OrleansKv.Handoff;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Handoff;

/// <summary>A replica's side of handing over the keys of which its node is no home replica.</summary>
internal sealed class ReplicaHandOver(Replica replica, ReplicaIndexes indexes, ReplicaCheck check, HintTable hints, CurrentRing ring)
{
    /// <summary>Of more keys at once it is taken for granted that the node minted versions of some.</summary>
    public const int MaxReadToDrop = 64;

    private const int KeysPerTurn = 512;

    /// <summary>The epoch at the last listing. No listed version is of a later one, so one new epoch serves all slices of a page.</summary>
    private Actor? _listedIn;

    public async ValueTask<ForeignKeysReply> ListForeignAsync(
        long ringVersion, int replicas, ImmutableArray<string> away, bool getHints, int firstLeaf, int maxKeys)
    {
        var (status, held) = await check.PrepareAsync(ringVersion, withLeaves: false);
        // Before the index is read: a write that ends during the scan may be missing from it.
        var page = new ForeignKeysReply(status, [], 0, replica.InFlight.Count) { NextLeaf = MerkleLevels.Leaves };
        if (held is null) return page;
        var buckets = held.Buckets.Select(each => (each.Name, N: check.ReplicasOf(each.Name), each.Totals.Keys)).ToList();
        // A bucket whose first key has just come has no N yet. Its keys count as busy, so that the range is looked at again.
        var unknown = (int)buckets.Where(static each => each.N == 0).Sum(static each => each.Keys);
        buckets.RemoveAll(each => each.N == 0 || each.N > replicas);
        page = page with { Total = (int)buckets.Sum(static each => each.Keys), Busy = page.Busy + unknown, WithoutHint = unknown };
        if (buckets.Count == 0) return page;
        var homes = buckets.ToDictionary(static each => each.Name, static each => each.N);
        var (next, all) = await held.ScanAsync(scan => WholeLeaves(scan, homes.Keys, firstLeaf, maxKeys));
        _listedIn = replica.Counter.Actor;
        using var hinted = await hints.WatchAsync(replica.Id.Range, all.ConvertAll(static key => key.Key));
        var layout = ring.Snapshot.LayoutOf(replica.Id.Range);
        var keys = ImmutableArray.CreateBuilder<KeyDigest>();
        var (waiting, kept, withoutHint) = (0, 0, unknown);
        // Keys of buckets of so few home replicas have none that is left: nobody else has them.
        var orphaned = Enumerable.Range(1, BucketRules.MaxN).TakeWhile(n => layout.WriteHomes(n).All(ring.Snapshot.IsRemoved)).LastOrDefault();
        // Keys of buckets of more home replicas have one that is away.
        var complete = away.Select(layout.PlaceOf).DefaultIfEmpty(int.MaxValue).Min();
        foreach (var (index, key) in all.Index())
        {
            if ((index + 1) % KeysPerTurn == 0) await Task.Yield();
            var name = key.Key;
            if (IsInUse(name, hinted))
            {
                if (!hinted.Keys.Contains(name)) withoutHint++;
                continue;
            }

            var n = homes[name.Bucket];
            if (n <= orphaned)
            {
                // They go when the range has other home replicas. That waits for this move, and so this move must not wait for them.
                var stays = ring.Snapshot.IsMemberAt(replica.Id.Range, replica.Id.Node);
                if (stays) kept++;
                if (stays || orphaned == BucketRules.MaxN) continue;
                // The node is to leave by it: the first home replica of wider buckets that is left keeps them until then.
                n = orphaned + 1;
            }

            if (n <= complete)
            {
                keys.Add(key.Held);
                continue;
            }

            waiting++;
            if (!getHints || await replica.Reads.ReadSoundAsync(name) is not { } set || set.IsRegister()) continue;
            hints.Add(replica.Id.Range, name, set, new StandIn([.. layout.WriteHomes(n).Intersect(away)], n));
        }

        var busy = all.Count - keys.Count - waiting - kept + Math.Max(page.Busy, replica.InFlight.Count);
        return page with { Keys = keys.ToImmutable(), Waiting = waiting, Busy = busy, WithoutHint = withoutHint, NextLeaf = next };
    }

    public async ValueTask<int> DropAsync(long ringVersion, ImmutableArray<KeyDigest> keys)
    {
        if ((await check.PrepareAsync(ringVersion, withLeaves: false)).Status != ExchangeStatus.Ok) return 0;
        using var watched = await indexes.WatchAsync(keys.Select(static key => key.Key));
        using var hinted = await hints.WatchAsync(replica.Id.Range, [.. keys.Where(watched.Holds).Select(NameOf)]);
        var counter = replica.Counter;
        var actor = counter.Actor;
        var looked = keys.Where(IsAsItWas).ToList();
        var isForgetting = (_listedIn ?? actor) == actor && await MayHaveMintedAsync();
        // By a newer ring the node may be a home replica, from which nothing may go.
        if (ring.Snapshot.VersionOf(replica.Id.Range) != ringVersion) return 0;
        var dropped = looked.Where(IsAsItWas).Select(NameOf).ToList();
        // A new dot stands for all earlier ones of its actor: none of those may have been forgotten. Ranges in which nothing was minted
        // since go on with the new epoch: with one for each, contexts of what is written meanwhile would outgrow their bounds.
        if (isForgetting && dropped.Count > 0) counter.Renew(actor);
        return await replica.RemoveAsync(dropped);

        bool IsAsItWas(KeyDigest key) => watched.Holds(key) && !IsInUse(NameOf(key), hinted);

        ObjectKey NameOf(KeyDigest key) => watched.Find(key.Key)!.Value.Key;

        async ValueTask<bool> MayHaveMintedAsync()
        {
            if (counter.HighWaterMark == 0 || looked.Count > MaxReadToDrop) return counter.HighWaterMark > 0;
            foreach (var name in looked.ConvertAll(NameOf))
                if (await replica.Reads.ReadSoundAsync(name) is not { } set || set.Context.HighestCounter(actor) > 0) return true;
            return false;
        }
    }

    /// <summary>The keys of as many leaves as fit, but of one at least, and the leaf at which the next page begins.</summary>
    private static (int NextLeaf, List<IndexedKey> Keys) WholeLeaves(
        RangeScan scan, IReadOnlyCollection<string> buckets, int firstLeaf, int maxKeys)
    {
        var keys = scan.ByHash(buckets, StartOf(firstLeaf), int.CreateSaturating(maxKeys + 1L));
        if (keys.Count <= maxKeys) return (MerkleLevels.Leaves, keys);
        var cut = RangeKeys.LeafOf(keys[^1].Hash);
        keys.RemoveAll(key => key.Hash >= StartOf(cut));
        if (keys.Count > 0) return (cut, keys);
        return (cut + 1, [.. scan.ByHash(StartOf(cut), StartOf(cut) + (StartOf(1) - 1)).Where(key => buckets.Contains(key.Key.Bucket))]);

        static ulong StartOf(int leaf) => (ulong)leaf << (64 - RangeKeys.LeafBits);
    }

    private bool IsInUse(ObjectKey key, HintTable.HintedKeys hinted) => replica.InFlight.Contains(key) || hinted.Keys.Contains(key);
}

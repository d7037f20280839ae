using OrleansKv.AntiEntropy;
using OrleansKv.Consensus;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Handoff;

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
        var (status, tree) = await check.PrepareAsync(ringVersion);
        var (next, all) = tree?.ListNarrow(replicas, firstLeaf, maxKeys) ?? (MerkleTree.Leaves, []);
        var page = new ForeignKeysReply(status, [], 0, replica.InFlight.Count)
        {
            NextLeaf = next,
            Total = tree?.CountNarrow(replicas) ?? 0,
        };
        if (all.IsEmpty) return page;
        _listedIn = replica.Counter.Actor;
        var names = await indexes.GetNamesAsync();
        var layout = ring.Snapshot.LayoutOf(replica.Id.Range);
        var keys = ImmutableArray.CreateBuilder<KeyDigest>();
        var (waiting, kept, withoutHint) = (0, 0, 0);
        // Keys of buckets of so few home replicas have none that is left: nobody else has them.
        var orphaned = Enumerable.Range(1, BucketRules.MaxN).TakeWhile(n => layout.WriteHomes(n).All(ring.Snapshot.IsRemoved)).LastOrDefault();
        // Keys of buckets of more home replicas have one that is away.
        var complete = away.Select(layout.PlaceOf).DefaultIfEmpty(int.MaxValue).Min();
        foreach (var (index, key) in all.Index())
        {
            if ((index + 1) % KeysPerTurn == 0) await Task.Yield();
            if (!indexes.TryName(names, key.Key, out var name)) continue;
            if (IsInUse(name))
            {
                if (!hints.Has(name)) withoutHint++;
                continue;
            }

            var n = tree!.ReplicasOf(name.Bucket);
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
                keys.Add(key);
                continue;
            }

            waiting++;
            if (!getHints || await replica.Reads.ReadSoundAsync(name) is not { } set || set.IsRegister()) continue;
            hints.Add(replica.Id.Range, name, set, new StandIn([.. layout.WriteHomes(n).Intersect(away)], n));
        }

        var busy = all.Length - keys.Count - waiting - kept + Math.Max(page.Busy, replica.InFlight.Count);
        return page with { Keys = keys.ToImmutable(), Waiting = waiting, Busy = busy, WithoutHint = withoutHint };
    }

    public async ValueTask<int> DropAsync(long ringVersion, ImmutableArray<KeyDigest> keys)
    {
        var (status, tree) = await check.PrepareAsync(ringVersion);
        if (status != ExchangeStatus.Ok) return 0;
        var names = await indexes.GetNamesAsync();
        var counter = replica.Counter;
        var actor = counter.Actor;
        var looked = keys.Where(IsAsItWas).ToList();
        var isForgetting = (_listedIn ?? actor) == actor && await MayHaveMintedAsync();
        // The tree may be another one by now. By a newer ring the node may be a home replica, from which nothing may go.
        tree = await indexes.GetTreeAsync();
        if (ring.Snapshot.VersionOf(replica.Id.Range) != ringVersion) return 0;
        var dropped = looked.Where(IsAsItWas).Select(key => names.NameOf(key.Key)!.Value).ToList();
        // A new dot stands for all earlier ones of its actor: none of those may have been forgotten. Ranges in which nothing was minted
        // since go on with the new epoch: with one for each, contexts of what is written meanwhile would outgrow their bounds.
        if (isForgetting && dropped.Count > 0) counter.Renew(actor);
        return await replica.RemoveAsync(dropped);

        bool IsAsItWas(KeyDigest key) =>
            indexes.TryName(names, key.Key, out var name) && !IsInUse(name) && tree!.TryFind(key.Key, out var digest)
            && digest == key.Digest;

        async ValueTask<bool> MayHaveMintedAsync()
        {
            if (counter.HighWaterMark == 0 || looked.Count > MaxReadToDrop) return counter.HighWaterMark > 0;
            foreach (var name in looked.ConvertAll(key => names.NameOf(key.Key)!.Value))
                if (await replica.Reads.ReadSoundAsync(name) is not { } set || set.Context.HighestCounter(actor) > 0) return true;
            return false;
        }
    }

    private bool IsInUse(ObjectKey key) => replica.InFlight.Contains(key) || hints.Has(key);
}

using System.Collections.Concurrent;
using OrleansKv.AntiEntropy;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Replicas;

namespace OrleansKv.Reaping;

/// <summary>The reapers of a node's active replicas, by range.</summary>
internal sealed class RangeReapers : ConcurrentDictionary<int, RangeReaper>;

/// <summary>What a round has found and done in a range.</summary>
/// <param name="Pending">Keys that end.</param>
/// <param name="Confirmed">Those that wait for their second confirmation.</param>
/// <param name="Reaped">Keys that all home replicas have removed.</param>
/// <param name="HasUnread">Whether the end of some keys is not known yet.</param>
internal readonly record struct ReapTally(int Pending, int Confirmed, int Reaped, bool HasUnread);

/// <summary>
/// Reaps a range at its first home replica. It takes all keys that ended before the round's time, in pages of hashes. A key goes when,
/// twice, all home replicas hold the same version set and all other nodes nothing. To be made in the replica's turns.
/// </summary>
internal sealed class RangeReaper(Replica replica, ReplicaIndexes indexes, ReplicaCheck check, ReplicaReaping own, Peers peers)
{
    private readonly Turns _turns = new();

    private int Range => replica.Id.Range;

    private TimeSpan Now => peers.Time.GetElapsedTime(0);

    /// <summary>It may be called on any thread. If it throws, nothing was removed that was not confirmed.</summary>
    public async Task<ReapTally> RunAsync(ReapRound round)
    {
        await _turns;
        var (status, tree) = await check.PrepareAsync(round.Ring.VersionOf(Range));
        if (status != ExchangeStatus.Ok) return default;
        var (ending, reaped) = (await indexes.GetEndingKeysAsync(), 0);
        if (ending.Count == 0) return default;
        var hasUnread = await ending.ReadUnknownAsync(replica.Reads.ReadSoundAsync, round.Options.MaxKeysPerRange);
        var buckets = tree!.Buckets.Where(bucket => tree.ReplicasOf(bucket) is > 0 and var n && MayReap(round, n)).ToHashSet();
        if (buckets.Count > 0)
        {
            foreach (var page in ending.Pages(key => round.IsDue(key), round.Options.MaxKeysPerRange))
            {
                page.RemoveAll(key => !buckets.Contains(key.Name.Bucket) || !round.IsDue(key.Ending, CellNames.OwnerOf(key.Name.Bucket)));
                if (page.Count > 0) reaped += await ReapAsync(round, tree, ending, page);
                await Task.Yield();
            }
        }

        return new ReapTally(ending.Count, ending.CountWhere(round.IsConfirmed), reaped, hasUnread);
    }

    /// <summary>While the range moves, a new replica may get an older value from one source, and never the dead key from another.</summary>
    private bool MayReap(ReapRound round, int n) => !round.Ring.Moves(Range) && HomesOf(round, n).All(round.Ranges.ContainsKey);

    private string[] HomesOf(ReapRound round, int n) => [.. round.Ring.LayoutOf(Range).ReadList.Take(n)];

    private async Task<int> ReapAsync(ReapRound round, MerkleTree tree, EndingKeys ending, List<EndingKey> page)
    {
        ImmutableArray<KeyDigest> digests = [.. page.Select(static key => key.Held)];
        var nodes = round.Ranges.Where(node => node.Value.Contains(Range)).Select(static node => node.Key);
        var holders = await Task.WhenAll(nodes.Select(node => ConfirmAsync(round, node, digests)));
        var reaped = 0;
        foreach (var bucket in page.GroupBy(static key => key.Name.Bucket))
        {
            var homes = HomesOf(round, tree.ReplicasOf(bucket.Key));
            var atHome = Array.FindAll(holders, holder => homes.Contains(holder.Node));
            var (agreed, floor) = (ImmutableArray.CreateBuilder<KeyDigest>(), 0L);
            foreach (var key in bucket)
            {
                var isAgreed = atHome.Length == homes.Length && holders.All(each => each.Agrees(key.Hash, homes.Contains(each.Node)));
                if (!isAgreed || !round.IsConfirmed(key.Ending)) ending.SetConfirmed(key.Held, isAgreed ? Now : Ending.Unconfirmed);
                else if (await BallotOfAsync(key, round.Time) is { } ballot)
                {
                    agreed.Add(key.Held);
                    floor = Math.Max(floor, ballot);
                }
                // So that it is not read again in each round.
                else ending.SetConfirmed(key.Held, Now + round.Options.ConfirmedFor);
            }

            if (agreed.Count == 0) continue;
            var removal = new PageRemoval(round.Ring.VersionOf(Range), bucket.Key, agreed.ToImmutable(), floor, Lookups: 0);
            reaped += await RemoveAsync(round, atHome, removal);
        }

        return reaped;
    }

    /// <summary>0 for a plain key. Null if the key must stay.</summary>
    private async ValueTask<long?> BallotOfAsync(EndingKey key, DateTimeOffset now)
    {
        if (!key.Ending.Is(EndingTraits.Register)) return 0;
        var record = await own.ReadRemovableAsync(key.Name, now);
        // The ballot of a write since the confirmation would raise the floor above accepts that are on their way.
        var isUnchanged = !replica.InFlight.Contains(key.Name) && (await indexes.GetEndingKeysAsync()).EndOf(key.Held) is not null;
        return isUnchanged ? record?.Ballot : null;
    }

    private async Task<Holder> ConfirmAsync(ReapRound round, string node, ImmutableArray<KeyDigest> keys)
    {
        var version = round.Ring.VersionOf(Range);
        var reply = await WaitAsync(round, node == peers.Node ? own.ConfirmAsync(version, keys) : At(node).ConfirmAsync(version, keys));
        return reply.Status == ExchangeStatus.Ok
            ? new Holder(node, [.. reply.Missing], [.. reply.Differing], reply.Lookups)
            : throw new ExchangeFailedException($"node {node} cannot say what it holds of range {Range}: {reply.Status}");
    }

    /// <summary>The own copy goes last. If it stays, an exchange spreads it again, and a later round removes it.</summary>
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

using System.Collections.Concurrent;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Reaping;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Services.Indexes;
using OrleansKv.Storage;
using OrleansKv.Storage.Index;
using OrleansKv.Topology.Membership;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Reaping;

/// <summary>Those of a node's active replicas, by range.</summary>
internal sealed class ReapedVersionsByRange : ConcurrentDictionary<int, ReapedVersions>;

/// <summary>
/// Removes from a withheld range of an old store what the cluster has reaped. It asks the keys' other home replicas, and
/// <see cref="ReapedRule"/> decides. Also their side of that. To be made in the replica's turns.
/// </summary>
internal sealed class ReapedVersions(
    Replica replica, ReplicaIndexes indexes, ReplicaCheck check, RangeCompleteness completeness, BucketLookup buckets, Peers peers,
    TimeSpan timeout)
{
    private const int KeysPerPage = 128;

    private readonly Turns _turns = new();

    private int Range => replica.Id.Range;

    /// <summary>Returns how many keys it has changed. It may be called on any thread, and again after a failure.</summary>
    /// <exception cref="ExchangeFailedException">No replica that could tell has answered.</exception>
    /// <exception cref="IOException">The store cannot be read or written.</exception>
    public async Task<int> RemoveAsync(KeptHorizon state, CancellationToken stopping)
    {
        await _turns;
        var (rule, changed) = (new ReapedRule(state, peers.Node), 0);
        for (ulong? next = 0; next is { } first;)
        {
            stopping.ThrowIfCancellationRequested();
            var keys = await indexes.GetWithheldKeysAsync();
            var page = await keys.ScanAsync(scan => scan.ByHash(first).Take(KeysPerPage).ToList());
            next = page.Count < KeysPerPage || page[^1].Hash == ulong.MaxValue ? null : page[^1].Hash + 1;
            foreach (var alike in page.GroupBy(key => buckets.PropertiesOf(key.Key.Bucket).N))
                changed += await RemoveAsync([.. alike], alike.Key, state.Reached, rule);
        }

        return changed;
    }

    /// <summary>See <see cref="IReapPageGrain.RecallAsync"/>.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    public async ValueTask<RecallReply> RecallAsync(long ringVersion, ImmutableArray<KeyDigest> keys)
    {
        if (!check.IsCurrent(ringVersion)) return new(ExchangeStatus.StaleRing, false, [], []);
        if (completeness.IsWithheld(Range)) return new(ExchangeStatus.Ok, false, [], []);
        // A node that is starting does not know yet whether its own store is old or new.
        if (!completeness.Comparing.IsCompleted || (completeness.LostDisk is null && !completeness.IsOld))
            return new(ExchangeStatus.BucketUnknown, false, [], []);
        using var held = await indexes.WatchAsync(keys.Select(static key => key.Key));
        ImmutableArray<ulong> same = [.. keys.Where(held.Holds).Select(static key => key.Key)];
        var others = ImmutableArray.CreateBuilder<KeyVersions>();
        foreach (var (key, _) in keys.Where(key => !held.Holds(key)).Select(key => held.Find(key.Key)).OfType<StoredKey>().ToList())
            if (await replica.Reads.ReadSoundAsync(key) is { } set)
                others.Add(new(key, DeletedCounts.IsCounter(key) ? set : set.WithoutValues()));
        // After the reads, which may have found damage. A replica that has lost keys cannot say that they were reaped.
        var mayLackKeys = completeness.IsRefilling && completeness.FilledUpTo(Range, ringVersion, RecordKinds.Plain) < int.MaxValue;
        var isWitness = !completeness.IsOld && !mayLackKeys;
        // By a newer ring, a hand-over may have dropped keys meanwhile.
        return new(check.IsCurrent(ringVersion) ? ExchangeStatus.Ok : ExchangeStatus.StaleRing, isWitness, same, others.DrainToImmutable());
    }

    private async Task<int> RemoveAsync(List<IndexedKey> keys, int n, ReapHorizon horizon, ReapedRule rule)
    {
        var answers = await AskHomesAsync([.. keys.Select(static key => key.Held)], n, horizon);
        // This node may have the last copy of these keys.
        if (!answers.Exists(static answer => answer.IsWitness)) return 0;
        var same = answers.SelectMany(static answer => answer.Same).ToHashSet();
        var held = answers.SelectMany(static answer => answer.Others).ToLookup(static each => each.Key, static each => each.Set);
        var changes = await Task.WhenAll(keys.Where(key => !same.Contains(key.Hash)).Select(key =>
            replica.RewriteWithheldAsync(key.Key, own => rule.Apply(key.Key, own, [.. held[key.Key]]))));
        return changes.Count(static isChanged => isChanged);
    }

    /// <summary>The answers of a witness and of whoever else is up, or else of all other home replicas.</summary>
    private async Task<List<RecallReply>> AskHomesAsync(ImmutableArray<KeyDigest> keys, int n, ReapHorizon horizon)
    {
        var ring = peers.Ring.Snapshot;
        var layout = ring.LayoutOf(Range);
        var homes = layout.ReadList.Take(n).Where(node => node != peers.Node && !ring.IsRemoved(node)).ToList();
        string? obstacle = null;
        var replies = await Task.WhenAll(homes.Select(node => Fallible.TryAsync(() => AskAsync(node), reason => obstacle ??= reason)));
        var answers = replies.OfType<RecallReply>().ToList();
        return answers.Count == homes.Count || answers.Exists(static answer => answer.IsWitness)
            ? answers
            : throw new ExchangeFailedException(obstacle!);

        async Task<RecallReply> AskAsync(string node)
        {
            if (!peers.IsReachable(node)) throw new ExchangeFailedException($"node {node} cannot be reached");
            var reply = await peers.Grains.Replica<IReapPageGrain>(Range, node).RecallAsync(layout.Version, horizon, keys).AsTask()
                .WaitAsync(timeout, peers.Time);
            return reply.Status == ExchangeStatus.Ok
                ? reply
                : throw new ExchangeFailedException($"node {node} is not ready: {reply.Status}");
        }
    }
}

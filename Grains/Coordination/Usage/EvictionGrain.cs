using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Storage.Index;
using OrleansKv.Usage;

namespace OrleansKv.Coordination.Usage;

/// <summary>
/// Runs rounds of eviction for the buckets that choose this node. A round counts, merges the offers of all nodes, and has each evict its
/// part. Two nodes that do so for one bucket only evict more than is needed.
/// </summary>
internal sealed class EvictionGrain(
    Peers peers, NodeIndex index, BucketLookup lookup, BucketCounter counter, Evictor evictor, ILogger<BucketCounter> logger)
    : PinnedGrain, IEvictionGrain
{
    /// <summary>Writers hear of the room only when a round ends.</summary>
    private const int MaxKeysPerNode = 512;

    /// <summary>A round frees this part of the quota beyond the excess, so that few rounds are needed.</summary>
    private const int SpareDivisor = 20;

    private const int MaxRememberedRanges = 1 << 16;

    /// <summary>By bucket, the last round that was asked for, until it ends.</summary>
    private readonly Dictionary<string, Round> _rounds = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Bucket, int Range, KeyTraits Queue), SoonestKeys> _queues = [];
    private readonly Dictionary<(string Bucket, string Node), (long Bytes, long At)> _reserved = [];

    public async ValueTask<EvictionRound> MakeRoomAsync(string bucket, string node, long reserved)
    {
        if (reserved == 0) _reserved.Remove((bucket, node));
        else _reserved[(bucket, node)] = (reserved, peers.Time.GetTimestamp());
        if (_rounds.TryGetValue(bucket, out var last) && !last.HasBegun) return await last.Result!;
        var round = _rounds[bucket] = new();
        return await (round.Result = RunAfterAsync(last?.Result ?? Task.CompletedTask));

        async Task<EvictionRound> RunAfterAsync(Task previous)
        {
            try
            {
                await previous.ConfigureAwait(Turns.InTurn);
                round.HasBegun = true;
                return await RunAsync(bucket);
            }
            finally
            {
                if (_rounds[bucket] == round) _rounds.Remove(bucket);
            }
        }
    }

    /// <exception cref="IOException">The index cannot be read.</exception>
    public async ValueTask<EvictionOffer> OfferAsync(string bucket, ImmutableArray<int> ranges, long bytes)
    {
        if (_queues.Count > MaxRememberedRanges) _queues.Clear();
        KeyTraits[] queues = lookup.PropertiesOf(bucket) switch
        {
            { Consistency: Consistency.Linearizable } => [KeyTraits.Register],
            // A value beside a tombstone queues as deleted. It may be from before the bucket became last-write-wins.
            _ => [default, KeyTraits.Deleted],
        };
        var share = bytes / peers.Ring.Snapshot.KeyRanges;
        var offers = await Task.WhenAll(ranges.SelectMany(range => queues.Select(async queue =>
        {
            if (!_queues.TryGetValue((bucket, range, queue), out var keys)) _queues[(bucket, range, queue)] = keys = new(bucket, queue);
            return await keys.FindAsync(await index.GetAsync(range), share, peers.Time.GetElapsedTime(0));
        })));
        var horizon = offers.Select(static offer => offer.Horizon).DefaultIfEmpty(long.MaxValue).Min();
        var keys = offers.SelectMany(static offer => offer.Keys).Where(key => key.EndTicks <= horizon).OrderBy(static key => key.EndTicks)
            .Take(MaxKeysPerNode).ToImmutableArray();
        return new(keys, keys.Length == MaxKeysPerNode ? keys[^1].EndTicks : horizon);
    }

    public async ValueTask<long> EvictAsync(string bucket, ImmutableArray<ExpiringKey> keys) => await evictor.EvictAsync(bucket, keys);

    private async Task<EvictionRound> RunAsync(string bucket)
    {
        foreach (var (name, (_, at)) in _reserved)
            if (peers.Time.GetElapsedTime(at) > peers.Options.RequestTimeout) _reserved.Remove(name);
        // Before the count: a write that is no longer reserved has ended, and the count sees it.
        var reserved = _reserved.Where(each => each.Key.Bucket == bucket).Sum(static each => each.Value.Bytes);
        var (error, counted) = await counter.CountAsync([bucket]);
        if (error is not null) throw new IOException(error.Detail);
        var (bytes, properties) = (counted[0].Bytes + reserved, lookup.PropertiesOf(bucket));
        if (properties is not { Evicts: true, QuotaBytes: { } quota } || bytes < quota) return new(bytes, 0, IsFull: false);
        var wanted = bytes - quota + (quota / SpareDivisor) + 1;
        var owners = Enumerable.Range(0, peers.Ring.Snapshot.KeyRanges).ToLookup(range => Evictor.OwnerOf(peers, range, properties.N));
        var offers = await AskAsync(
            owners.Select(static ranges => ranges.Key), (node, grain) => grain.OfferAsync(bucket, [.. owners[node]], wanted));
        var horizon = offers.Values.Select(static offer => offer.Horizon).DefaultIfEmpty(long.MaxValue).Min();
        var chosen = offers.SelectMany(static offer => offer.Value.Keys.Select(key => (Node: offer.Key, Key: key)))
            .OrderBy(static each => each.Key.EndTicks).ThenBy(static each => each.Node, StringComparer.Ordinal)
            .TakeWhile(each => each.Key.EndTicks <= horizon && (wanted -= each.Key.Bytes) + each.Key.Bytes > 0)
            .ToLookup(static each => each.Node, static each => each.Key);
        var freed = (await AskAsync(chosen.Select(static keys => keys.Key), (node, grain) => grain.EvictAsync(bucket, [.. chosen[node]])))
            .Values.Sum();
        var hasNone = chosen.Count == 0 && horizon == long.MaxValue && offers.Count == owners.Count;
        return new(bytes - freed, freed, IsFull: hasNone && counted[0].Bytes >= quota);
    }

    private Task<Dictionary<string, T>> AskAsync<T>(IEnumerable<string> nodes, Func<string, IEvictionGrain, ValueTask<T>> ask) =>
        peers.AskAllAsync(
            nodes, (IEvictionGrain grain) => ask(grain.GetPrimaryKeyString(), grain), 2 * peers.Options.ReplicaTimeout,
            (node, exception) => logger.NotEvicted(node, exception.Reason()));

    private sealed class Round
    {
        public bool HasBegun { get; set; }

        public Task<EvictionRound>? Result { get; set; }
    }
}

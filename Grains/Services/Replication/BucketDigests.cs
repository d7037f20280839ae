using OrleansKv.Changes;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Replication;
using OrleansKv.Services.Changes;
using OrleansKv.Services.Changes.Journals;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Replication;

/// <summary>
/// Reads this cluster's keys for a comparison. It uses the quorum reads of the change feed, so it sees what a link would send, but the
/// feed need not be on. Each method throws <see cref="LinkFailedException"/> if too few replicas answer.
/// </summary>
internal sealed class BucketDigests(
    Peers peers, BucketLookup lookup, NodeJournals journals, FeedListing listing, LatestStates states, ShownStates shown,
    ReplicationOptions options)
{
    public const int PageKeys = 2_048;

    private const int MaxNameChars = 256 << 10;
    private const int MaxNamesOfRange = 8_192;
    private const int Attempts = 5;
    private static readonly Backoff Retry = Backoff.FromMilliseconds(100, 800);

    private DateTimeOffset Deadline => peers.Time.GetUtcNow() + peers.Options.RequestTimeout;

    /// <summary>The next keys of a slice. The page may end before <paramref name="upTo"/>.</summary>
    public async Task<DigestPage> ListAsync(string bucket, SlicePlace from, string? upTo, int limit, DateTimeOffset at)
    {
        var query = await QueryAsync(bucket, FeedDetail.Names);
        await journals.Turns!;
        var ranges = peers.Ring.Snapshot.KeyRanges;
        var max = (int)Math.Min(MaxNamesOfRange, (long)limit * from.Slices / ranges);
        var lists = await Task.WhenAll(from.RangesAmong(ranges).Select(range => ListAsync(query, range, from.After, max)));
        var end = lists.Where(static list => !list.IsLast).Select(static list => list.Keys[^1].Key.Key).Append(upTo)
            .Min(StringComparer.Ordinal);
        var keys = lists.SelectMany(static list => list.Keys).Where(key => DigestRules.IsUpTo(key.Key.Key, end))
            .Where(key => from.Slices <= ranges || KeySpace.RangeOf(key.Key, query.Properties.PartitionBy, from.Slices) == from.Slice)
            .OrderBy(static key => key.Key.Key, StringComparer.Ordinal).ToList();
        var read = await ReadAsync(query, keys);
        return new(DigestsOf(query, read, at), read.Count < keys.Count ? read[^1].Key.Key : end);
    }

    /// <summary>The digests of the first keys, at least one, in their order.</summary>
    public async Task<ImmutableArray<ValueDigest>> FindSomeAsync(string bucket, IEnumerable<string> keys, DateTimeOffset at)
    {
        var query = await QueryAsync(bucket, FeedDetail.Names);
        return DigestsOf(query, await ReadAsync(query, StatesOf(query, keys)), at);
    }

    /// <summary>Adds this cluster's digests to those of a target. They are read later, so a copy that follows is never ahead.</summary>
    public async Task<List<KeyPair>> PairAsync(string bucket, ImmutableArray<ValueDigest> target, DateTimeOffset at)
    {
        var own = new List<ValueDigest>();
        while (own.Count < target.Length)
            own.AddRange(await FindSomeAsync(bucket, target.Skip(own.Count).Select(static each => each.Key), at));
        return [.. own.Zip(target, static (source, other) => new KeyPair(source, other))];
    }

    /// <summary>The records of the keys in their order, a batch at a time. A key without one has an empty set.</summary>
    public async IAsyncEnumerable<List<KeyVersions>> ReadAsync(string bucket, IReadOnlyList<string> keys, FeedDetail detail)
    {
        var query = await QueryAsync(bucket, detail);
        for (var done = 0; done < keys.Count;)
        {
            var records = await ReadAsync(query, StatesOf(query, keys.Skip(done).Take(options.MaxBatchRecords)));
            done += records.Count;
            yield return records;
        }
    }

    private static ImmutableArray<ValueDigest> DigestsOf(FeedQuery query, List<KeyVersions> records, DateTimeOffset at) =>
        [.. records.Select(each => DigestRules.DigestOf(each, query.Properties.Consistency == Consistency.Linearizable, at))];

    private List<KeyState> StatesOf(FeedQuery query, IEnumerable<string> keys)
    {
        var (ring, stored, n) = (peers.Ring.Snapshot, query.Stored, query.Properties.N);
        return [.. keys.Take(PageKeys).Select(key => new KeyState((stored, key), peers.RangeOf((stored, key)), ring, n))];
    }

    private async Task<FeedQuery> QueryAsync(string bucket, FeedDetail detail)
    {
        if (journals.Turns is null) await peers.Grains.GetGrain<IJournalGrain>(peers.Node).StartAsync();
        var (error, properties) = await lookup.FindAsync(bucket, Deadline);
        return new(bucket, "", PageKeys, options.MaxBatchBytes, detail)
        {
            Known = new(bucket, properties ?? throw new LinkFailedException(error!.Detail), default),
        };
    }

    private async Task<(List<KeyState> Keys, bool IsLast)> ListAsync(FeedQuery query, int range, string? after, int max)
    {
        for (var failures = 1; ; failures++)
        {
            var (keys, _, isLast, error) =
                await listing.ListAsync(query with { Detail = FeedDetail.Records, Deadline = Deadline }, range, after, max);
            if (error is null) return (keys, isLast);
            await PauseAsync(failures);
        }
    }

    /// <summary>As many of the first keys as fit into a batch and into its timeout.</summary>
    private async Task<List<KeyVersions>> ReadAsync(FeedQuery query, List<KeyState> keys)
    {
        await journals.Turns!;
        var (records, began, chars, bytes, failures) = (new List<KeyVersions>(), peers.Time.GetTimestamp(), 0, 0L, 0);
        keys = [.. keys.TakeWhile(key => (chars += key.Key.Key.Length) <= MaxNameChars)];
        while (records.Count < keys.Count && bytes < query.MaxBytes
            && (records.Count == 0 || peers.Time.GetElapsedTime(began) < options.SendTimeout / 5))
        {
            var (ring, now, before) = (peers.Ring.Snapshot, peers.Time.GetUtcNow().ToUnixTimeMilliseconds(), records.Count);
            var some = keys.Skip(before)
                .Select(key => new KeyState(key.Key, key.Wanted.Range, ring, query.Properties.N) { Sources = key.Sources }).ToList();
            await states.ReadAsync(query with { Deadline = Deadline }, some, cursor: null, now);
            // Consensus is not asked about a key that no replica has.
            foreach (var key in some.Where(IsAbsent)) key.Item = new(key.Key.Key, key.Set);
            await shown.ShowAsync(
                query with { Detail = FeedDetail.Records, Deadline = Deadline }, some.FindAll(static key => key.Item is null), now);
            foreach (var key in some.TakeWhile(static key => key.Item is not null))
            {
                // A repair must not take it for deleted: the other cluster may have the last sound copy.
                if (key.Item!.Error is { } damage && query.Detail == FeedDetail.Records) throw new LinkFailedException(damage.Detail);
                records.Add(new(key.Key, key.Item.Set));
                bytes += key.Item.Set.Siblings.Sum(static each => each.Content.Value.Length);
            }

            if (records.Count == before) await PauseAsync(++failures);
        }

        return records;

        static bool IsAbsent(KeyState key) => key.Outcome == KeyOutcome.Settled
            && key.Answers.TrueForAll(static answer => answer.Held.Reply.Status == ReadStatus.Missing);
    }

    private Task PauseAsync(int failures) => failures < Attempts
        ? Task.Delay(Retry.Pause(failures), peers.Time)
        : throw new LinkFailedException("Too few replicas of a key range answered.");
}

using OrleansKv.Replication;
using OrleansKv.Services.Changes;

namespace OrleansKv.Services.Replication;

/// <summary>Sends single keys that differ. The methods return false if the target did not store them.</summary>
internal sealed class LinkRepair(
    BucketDigests digests, LinkChannel channel, LinkedBuckets buckets, RecordMerger merger, ReplicationSync sync, HybridLogicalClock clock)
{
    /// <summary>The target merges the keys' records as any others.</summary>
    public async Task<bool> ResendAsync(ClusterLink link, Checkpoint at, IReadOnlyList<string> keys)
    {
        await foreach (var records in digests.ReadAsync(at.Bucket, keys, FeedDetail.Records))
            if (!await channel.StoreAsync(link, at, records.FindAll(static each => !each.Set.Siblings.IsEmpty))) return false;
        return true;
    }

    /// <summary>Replaces the target's versions, unless they have changed since these digests.</summary>
    public async Task<bool> OverwriteAsync(ClusterLink link, Checkpoint at, IEnumerable<KeyPair> pairs)
    {
        var seen = pairs.DistinctBy(static each => each.Key).ToDictionary(static each => each.Key, static each => each.Target);
        var properties = await buckets.FindAsync(at.Bucket);
        var isLinearizable = properties.Consistency == Consistency.Linearizable;
        await foreach (var records in digests.ReadAsync(at.Bucket, [.. seen.Keys], FeedDetail.Records))
        {
            var (author, now) = (new Actor("$link", KeyHash.Of("", sync.NewId())), clock.Next().Value);
            var sent = records.ConvertAll(each => each with
            {
                Set = isLinearizable ? RegisterOf(each.Set) : Rewrite(each.Set, author, Math.Min(now, seen[each.Key.Key].Written)),
            });
            if (!await channel.StoreAsync(link, at, sent, [.. sent.Select(each => seen[each.Key.Key].Version)])) return false;
            if (isLinearizable) continue;
            // The source needs the new versions too, so that its next write replaces them at the target.
            var own = LinkBatch.Of(BatchKind.Data, link, properties) with
            {
                Records = sent.FindAll(static each => each.Set.Siblings.Any(static version => !version.Content.IsTombstone)),
            };
            if ((await merger.MergeAsync(at.Bucket, properties, own)).Error is { } error) throw new LinkFailedException(error.Detail);
        }

        return true;
    }

    /// <summary>
    /// The same contents as new versions, because the target drops any that it has replaced before. They are dated just after both
    /// sides' last writes, so that a client's concurrent write is later.
    /// </summary>
    private static VersionSet Rewrite(VersionSet set, Actor author, long targetWritten)
    {
        var written = new HybridTimestamp(Math.Max(set.Context.LatestWrite.Value, targetWritten) + 1);
        var versions = set.Siblings.Select(static each => each.Content).DefaultIfEmpty(RegisterRecords.Nothing)
            .Select((content, i) => new VersionedValue(new(author, (ulong)i + 1), written, content)).ToImmutableArray();
        return new(set.Context.WithAllUpTo(versions[^1].Dot, written, written.UnixMilliseconds), versions);
    }

    private static VersionSet RegisterOf(VersionSet set) => set.Siblings.IsEmpty
        ? set with { Siblings = [RegisterRecords.VersionOf(new(AnswerKind.Missing) { Content = RegisterRecords.Nothing })] }
        : set;
}

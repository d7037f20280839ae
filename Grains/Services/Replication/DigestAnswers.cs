using OrleansKv.Replication;
using OrleansKv.Services.Changes;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Services.Replication;

/// <summary>The target's side of a comparison and its repair. Each method throws <see cref="LinkFailedException"/>.</summary>
internal sealed class DigestAnswers(
    TimeProvider time, CurrentRing ring, ReplicationTable table, LinkedBuckets buckets, BucketDigests digests, LinkRepair repair)
{
    public async Task<TargetReport> AnswerAsync(string bucket, LinkBatch batch, TargetReport report)
    {
        var working = table.CheckpointsOf(bucket).Where(each => table.IsWorking(each, time.GetUtcNow()));
        report = report with { KeyRanges = ring.Snapshot.KeyRanges, SentUpTo = working.Min(static at => (DateTimeOffset?)at.UpTo) };
        if (batch.Query is not { } query) return report;
        if (batch.Kind == BatchKind.Digests) return report with { Digests = await FindAsync(bucket, batch.ReadProperties()!, query) };
        foreach (var link in table.Links)
        {
            if (table.CheckpointOf(link.Id, bucket) is { } at && at.TargetHistory == batch.History
                && !await repair.ResendAsync(link, at, query.Keys ?? []))
                throw new LinkFailedException($"The target's own link '{link.Name}' must catch up first.");
        }

        return report;
    }

    /// <summary>Lets the records replace the versions that the source has seen here, by adding their contexts.</summary>
    public async Task<LinkBatch> CoverAsync(string bucket, LinkBatch batch)
    {
        var (records, next) = (batch.Records!.ToList(), 0);
        await foreach (var some in digests.ReadAsync(bucket, records.ConvertAll(static each => each.Key.Key), FeedDetail.Names))
        {
            foreach (var own in some)
            {
                var (key, set) = records[next];
                if (DigestRules.DigestOf(own, isLinearizable: false, time.GetUtcNow()).Version == batch.Replaces![next])
                    records[next] = new(key, set with { Context = set.Context.Union(own.Set.Context) });
                next++;
            }
        }

        return batch with { Records = records };
    }

    private async Task<DigestPage?> FindAsync(string bucket, BucketProperties source, DigestQuery query)
    {
        // A bucket of another kind has none of the source's keys.
        var own = await buckets.FindAsync(bucket);
        if (own.Type != source.Type || own.Kind().IsLinearizable != source.Kind().IsLinearizable)
            return new([.. (query.Keys ?? []).Take(BucketDigests.PageKeys / 8).Select(static key => new ValueDigest(key))], query.UpTo);
        if (query.Keys is { } keys) return new(await digests.FindSomeAsync(bucket, keys, query.At), null);
        if (!query.From!.Fits(ring.Snapshot.KeyRanges)) throw new LinkFailedException("The slice does not fit the target's ring.");
        // More than the source's page, so that equal buckets end their pages at the same key.
        var page = await digests.ListAsync(bucket, query.From, query.UpTo, BucketDigests.PageKeys * 3 / 2, query.At);
        return page.UpTo == query.UpTo && DigestRules.SumOf(page.Keys) == query.Sum ? null : page;
    }
}

using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.DataTypes;
using OrleansKv.Coordination.Reads;
using OrleansKv.Listing;

namespace OrleansKv.Services.Listing;

/// <summary>Lists a bucket until it meets a key with siblings. Versions that no replica holds together count too.</summary>
internal sealed class SiblingSearch(QuorumReader reader, ValueMerges merges, DataValues values, Registers registers) : ISiblingSearch
{
    private const int RangesAtOnce = 8;

    private const string Remedy = "confirm the loss with --yes, ?discard=siblings or DiscardSiblings.";

    private static readonly RequestError Found = new RequestError(
        KvErrorCode.BucketInUse,
        $"The bucket has keys with siblings, which conflict=lww would discard. Resolve them, or {Remedy}").NotDone();

    private static readonly RequestError TooMany = new RequestError(
        KvErrorCode.BucketInUse,
        $"The bucket could not be searched in time for siblings, which conflict=lww would discard. To go on, {Remedy}").NotDone();

    public async Task<RequestError?> CheckAsync(string bucket, BucketProperties properties, DateTimeOffset deadline)
    {
        // Enough replicas to meet every acknowledged write, whatever the bucket's own r.
        var w = properties.W.Kind == QuorumKind.LocalQuorum ? 1 : QuorumArithmetic.Resolve(properties.W, properties.N);
        var asked = properties with { R = w < QuorumArithmetic.Majority(properties.N) ? new(QuorumKind.All, 0) : QuorumSize.Quorum };
        var listing = new RangeListing(reader, merges, values, registers, bucket, asked, "", withValues: false, deadline)
        {
            OnlySiblings = true,
        };
        foreach (var some in Enumerable.Range(0, reader.Peers.Replicas.Ring.KeyRanges).Chunk(RangesAtOnce))
        {
            if (Array.Find(await Task.WhenAll(some.Select(SearchAsync)), static each => each is not null) is { } refusal) return refusal;
        }

        return null;

        bool IsLate() => reader.Peers.Time.GetUtcNow() >= deadline;

        async Task<RequestError?> SearchAsync(int range)
        {
            for (string? after = null; !IsLate();)
            {
                var page = await listing.ListAsync(range, after, ListLimits.DefaultPage);
                if (page.Error is { } error && !IsLate())
                    return error.NotDone() with { Detail = $"The search for siblings failed. {error.Detail} To skip it, {Remedy}" };
                if (page.Keys.Count > 0) return Found;
                if (page.IsLast) return null;
                after = page.UpTo;
            }

            return TooMany;
        }
    }
}

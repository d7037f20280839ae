using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Fakes;

public sealed partial class FakeCluster : IBucketGrain
{
    /// <summary>Makes it answer a change of a bucket as a node of an earlier release does.</summary>
    public bool LacksBucketGrain { get; set; }

    async ValueTask<ChangedBucket> IBucketGrain.ChangeAsync(string bucket, BucketChangeRequest request, CancellationToken token)
    {
        // The endpoints get null from the gateway of such a node.
        if (LacksBucketGrain) return null!;
        var (change, former) = (request.ToChange(), _buckets.GetValueOrDefault(bucket, Defaults));
        return change.IfMatch?.Contains(BucketChange.TagOf(former)) == false
            ? new(new(new(KvErrorCode.PreconditionFailed, "The tag differs."), null), null)
            : new(await PutBucketAsync(bucket, change.ApplyTo(former, Defaults), token), former);
    }
}

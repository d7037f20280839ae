using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Fakes;

public sealed partial class FakeCluster : IBucketGrain
{
    async ValueTask<ChangedBucket> IBucketGrain.ChangeAsync(string bucket, BucketChangeRequest request, CancellationToken token)
    {
        var (change, former) = (request.ToChange(), _buckets.GetValueOrDefault(bucket, Defaults));
        return change.IfMatch?.Contains(BucketChange.TagOf(former)) == false
            ? new(new(new(KvErrorCode.PreconditionFailed, "The tag differs."), null), null)
            : new(await PutBucketAsync(bucket, change.ApplyTo(former, Defaults), token), former);
    }
}

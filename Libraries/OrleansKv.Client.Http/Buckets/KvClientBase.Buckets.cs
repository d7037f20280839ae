using OrleansKv.Client.Requests;
using OrleansKv.Coordination;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    /// <summary>Reads a bucket's properties, and sends the patch that is made of them, if any.</summary>
    internal Task<BucketProperties> PatchBucketAsync(
        string bucket, Func<BucketProperties, BucketChange?> patchOf, CancellationToken cancellationToken)
    {
        RequestCheck.Bucket(bucket);
        var call = new Call("put-bucket", null, null, IsWrite: true, MayRepeat: true);
        return _runner.RunAsync(call, TryAsync, static _ => 0, cancellationToken);

        // All at one address, because the nodes of two releases may show different defaults.
        async Task<BucketProperties> TryAsync(string address, CancellationToken token)
        {
            var found = await _transport.GetBucketAsync(address, bucket, token);
            if (patchOf(found) is not { } change) return Recent.Note(bucket, found);
            change = change with { Values = change.Values with { Ttl = RequestCheck.Ttl(change.Values.Ttl) } };
            return Recent.Note(bucket, await _transport.PatchBucketAsync(address, bucket, change, token));
        }
    }
}

using OrleansKv.Client.Requests;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    /// <inheritdoc/>
    public async Task<KvBucketUsage> GetBucketUsageAsync(string bucket, CancellationToken cancellationToken = default)
    {
        RequestCheck.Bucket(bucket);
        return await _runner.RunAsync(
            new Call("get-usage", null, null, IsWrite: false, MayRepeat: true),
            (address, token) => _transport.GetUsageAsync(address, bucket, token), static _ => 0, cancellationToken);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<KvBucketUsage> ListBucketUsageAsync(CancellationToken cancellationToken = default) =>
        KvListExtensions.FollowAsync(
            null, (page, token) => ReadPageAsync(CallOf("list-usage", "", new()), page.After, _transport.ListUsageAsync, token),
            cancellationToken);
}

namespace OrleansKv.Client;

public partial interface IKvClient
{
    /// <summary>A bucket's keys and bytes, without a scan. It needs the right to list the bucket.</summary>
    /// <exception cref="KvException">The request was refused or failed.</exception>
    /// <exception cref="NotSupportedException">This implementation cannot count.</exception>
    Task<KvBucketUsage> GetBucketUsageAsync(string bucket, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot count keys.");

    /// <summary>Like <see cref="ListBucketsAsync"/>, with each bucket's keys and bytes.</summary>
    /// <inheritdoc cref="GetBucketUsageAsync"/>
    IAsyncEnumerable<KvBucketUsage> ListBucketUsageAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot count keys.");
}

using OrleansKv.Client.Routing;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Transport;

/// <summary>
/// A way to the cluster. Options come checked. Each method makes one try at one address, and fails with <see cref="KvException"/>, or with <see cref="OperationCanceledException"/> when its token is cancelled. Safe for
/// concurrent use.
/// </summary>
internal interface IKvTransport : IAsyncDisposable
{
    /// <summary>True when it can reach nodes by their names, so that a ring is worth reading.</summary>
    bool KnowsNodes { get; }

    /// <summary>Addresses at which any request may be tried: one at least.</summary>
    ImmutableArray<string> Endpoints { get; }

    /// <summary>Where requests come in at a node; null when that is not known, or not possible at the moment.</summary>
    string? AddressOf(string node);

    Task<KvGetResult> GetAsync(string address, ObjectKey key, KvGetOptions options, CancellationToken cancellationToken);

    Task<KvWriteResult> PutAsync(string address, ObjectKey key, ImmutableArray<byte> value, KvPutOptions options, CancellationToken cancellationToken);

    Task<KvWriteResult> DeleteAsync(string address, ObjectKey key, KvDeleteOptions options, CancellationToken cancellationToken);

    Task<KvWriteResult?> TouchAsync(string address, ObjectKey key, TimeSpan ttl, KvTouchOptions options, CancellationToken cancellationToken);

    Task<KvUpdateResult> UpdateAsync(
        string address, ObjectKey key, KvOperation operation, KvUpdateOptions options, CancellationToken cancellationToken);

    Task<BucketProperties> GetBucketAsync(string address, string bucket, CancellationToken cancellationToken);

    Task<BucketProperties> PutBucketAsync(string address, string bucket, BucketProperties properties, CancellationToken cancellationToken);

    Task<ListPage> ListBucketsAsync(string address, string? after, CancellationToken cancellationToken);

    Task<ListPage> ListKeysAsync(string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken);

    Task<RingTable> GetRingAsync(string address, CancellationToken cancellationToken);
}

/// <summary>A page of a list. It may have no names, and not be the last.</summary>
/// <param name="Names">The names.</param>
/// <param name="Next">The token of the next page; null after the last one.</param>
internal sealed record ListPage(ImmutableArray<string> Names, string? Next);

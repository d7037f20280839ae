namespace OrleansKv.Client;

public partial interface IKvClient
{
    /// <summary>Deletes all keys of a bucket, and waits until the nodes that answer have removed them. Its properties stay.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="progress">Gets the state now and then. From the first report on, the keys read as deleted.</param>
    /// <param name="cancellationToken">Ends the wait, but not the deletion.</param>
    /// <exception cref="KvException">The deletion was refused or failed, or its progress could not be read.</exception>
    /// <exception cref="NotSupportedException">This implementation cannot delete many keys.</exception>
    Task<KvDeletion> EmptyBucketAsync(
        string bucket, IProgress<KvDeletion>? progress = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot empty buckets.");

    /// <summary>Like <see cref="EmptyBucketAsync"/>, for the keys that begin with a prefix. An empty prefix is refused.</summary>
    /// <inheritdoc cref="EmptyBucketAsync"/>
    Task<KvDeletion> DeletePrefixAsync(
        string bucket, string prefix, IProgress<KvDeletion>? progress = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot delete prefixes.");

    /// <summary>Like <see cref="EmptyBucketAsync"/>, and deletes the properties too. A linearizable bucket stays linearizable.</summary>
    /// <inheritdoc cref="EmptyBucketAsync"/>
    Task<KvDeletion> DropBucketAsync(
        string bucket, IProgress<KvDeletion>? progress = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot drop buckets.");

    /// <summary>A bucket's unfinished and recent deletions, the oldest first.</summary>
    /// <exception cref="KvException">The request was refused or failed.</exception>
    /// <exception cref="NotSupportedException">This implementation cannot delete many keys.</exception>
    Task<ImmutableArray<KvDeletion>> ListDeletionsAsync(string bucket, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot list deletions.");
}

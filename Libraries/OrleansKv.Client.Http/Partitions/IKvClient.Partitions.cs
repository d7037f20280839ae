namespace OrleansKv.Client;

public partial interface IKvClient
{
    /// <summary>Stores a value under a partition's next number. The bucket must be linearizable and have partitions.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="partition">The partition, without the separator.</param>
    /// <param name="value">The value.</param>
    /// <param name="options">A condition, an idempotency key, a media type and a time to live.</param>
    /// <param name="cancellationToken">Ends the wait and the retries.</param>
    /// <exception cref="KvException">The request was refused or failed.</exception>
    /// <exception cref="NotSupportedException">This implementation has no partitions.</exception>
    Task<KvAppendResult> AppendAsync(
        string bucket, string partition, ReadOnlyMemory<byte> value, KvAppendOptions? options = null,
        CancellationToken cancellationToken = default) => AppendManyAsync(bucket, partition, [value], options, cancellationToken);

    /// <summary>Like <see cref="AppendAsync"/>, for up to 1,000 values: all or none, under consecutive numbers.</summary>
    /// <inheritdoc cref="AppendAsync"/>
    Task<KvAppendResult> AppendManyAsync(
        string bucket, string partition, IEnumerable<ReadOnlyMemory<byte>> values, KvAppendOptions? options = null,
        CancellationToken cancellationToken = default) => throw new NotSupportedException("This client cannot append.");

    /// <summary>Deletes a partition's keys below one. They read as deleted when this returns.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="partition">The partition, without the separator.</param>
    /// <param name="before">The first key that stays, with its partition.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The request was refused or failed.</exception>
    /// <exception cref="NotSupportedException">This implementation has no partitions.</exception>
    Task TrimAsync(string bucket, string partition, string before, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot trim partitions.");

    /// <summary>Like <see cref="TrimAsync"/>, for all keys of the partition. Its numbers go on from the last one.</summary>
    /// <inheritdoc cref="TrimAsync"/>
    Task DeletePartitionAsync(string bucket, string partition, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot delete partitions.");
}

using OrleansKv.Coordination;

namespace OrleansKv.Client;

public partial interface IKvClient
{
    /// <summary>Reads one page of a bucket's change feed.</summary>
    /// <param name="bucket">A bucket with <see cref="BucketProperties.Changes"/>.</param>
    /// <param name="options">Where to begin, and what to read; null: all keys that exist.</param>
    /// <param name="wait">How long to wait if there is no change: 0 to 60 seconds.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <exception cref="KvException">The request was refused or failed.</exception>
    /// <exception cref="NotSupportedException">This implementation has no change feed.</exception>
    Task<KvChangePage> ReadChangesAsync(
        string bucket, KvWatchOptions? options = null, TimeSpan wait = default, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot read changes.");

    /// <summary>
    /// Follows a bucket's changes until it is cancelled: the latest state of each changed key, at least once and in no order. While the
    /// cluster is unavailable, it keeps reconnecting.
    /// </summary>
    /// <param name="bucket">A bucket with <see cref="BucketProperties.Changes"/>.</param>
    /// <param name="options">Where to begin, and what to read; null: all keys that exist, and then their changes.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <exception cref="KvException">It was refused, for example with <see cref="KvCodes.CursorExpired"/>.</exception>
    /// <exception cref="NotSupportedException">This implementation has no change feed.</exception>
    IAsyncEnumerable<KvChange> WatchAsync(string bucket, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot watch changes.");

    /// <summary>
    /// Like <see cref="WatchAsync"/>, by pages. The first comes without a wait, and an empty one with a fresh cursor every few seconds.
    /// </summary>
    /// <inheritdoc cref="WatchAsync"/>
    IAsyncEnumerable<KvChangePage> WatchPagesAsync(
        string bucket, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException("This client cannot watch changes.");
}

using OrleansKv.Client.Requests;
using OrleansKv.Client.Transport;

namespace OrleansKv.Client;

public abstract partial class KvClientBase
{
    private static readonly Backoff DeletionPoll = Backoff.FromMilliseconds(20, 640);

    /// <inheritdoc/>
    public Task<KvDeletion> EmptyBucketAsync(
        string bucket, IProgress<KvDeletion>? progress = null, CancellationToken cancellationToken = default) =>
        RunDeletionAsync(bucket, KvDeletionScope.Keys, null, progress, cancellationToken);

    /// <inheritdoc/>
    public Task<KvDeletion> DeletePrefixAsync(
        string bucket, string prefix, IProgress<KvDeletion>? progress = null, CancellationToken cancellationToken = default) =>
        RunDeletionAsync(bucket, KvDeletionScope.Prefix, prefix, progress, cancellationToken);

    /// <inheritdoc/>
    public Task<KvDeletion> DropBucketAsync(
        string bucket, IProgress<KvDeletion>? progress = null, CancellationToken cancellationToken = default) =>
        RunDeletionAsync(bucket, KvDeletionScope.Bucket, null, progress, cancellationToken);

    /// <inheritdoc/>
    public async Task<ImmutableArray<KvDeletion>> ListDeletionsAsync(string bucket, CancellationToken cancellationToken = default)
    {
        RequestCheck.Bucket(bucket);
        return await _runner.RunAsync(
            new Call("list-deletions", null, null, IsWrite: false, MayRepeat: true),
            (address, token) => _transport.ListDeletionsAsync(address, bucket, token), static _ => 0, cancellationToken);
    }

    internal async Task<KvDeletion> StartDeletionAsync(
        string bucket, KvDeletionScope scope, string? prefix, CancellationToken cancellationToken)
    {
        RequestCheck.Bucket(bucket);
        if (scope == KvDeletionScope.Prefix && string.IsNullOrEmpty(RequestCheck.Prefix(prefix)))
            throw KvErrors.Invalid("The prefix is empty. To delete all keys, empty the bucket.");
        // Not repeated: the first attempt could arrive late, and delete what was written after the second.
        return await _runner.RunAsync(
            new Call("start-deletion", null, null, IsWrite: true, MayRepeat: false),
            (address, token) => _transport.StartDeletionAsync(address, bucket, scope, prefix, token), static _ => 0, cancellationToken);
    }

    internal async Task<KvDeletion> FollowAsync(
        string bucket, KvDeletion deletion, Action<KvDeletion> report, CancellationToken cancellationToken)
    {
        var seen = Time.GetTimestamp();
        for (var pause = DeletionPoll.First; ; pause = DeletionPoll.After(pause))
        {
            // A drop resets the properties.
            Recent.Forget(bucket);
            report(deletion);
            if (deletion.State != KvDeletionState.Running) return deletion;
            await Task.Delay(pause, Time, cancellationToken);
            try
            {
                // A node that is cut off may not know it.
                if ((await ListDeletionsAsync(bucket, cancellationToken)).FirstOrDefault(each => each.Id == deletion.Id) is { } found)
                    (deletion, seen) = (found, Time.GetTimestamp());
                else if (Time.GetElapsedTime(seen) > _options.Timeout) throw KvErrors.NotSent("no node that answers knows it.", null);
            }
            catch (KvException exception)
            {
                // The failure of a read would claim that nothing was done.
                var message = $"The deletion goes on, but its progress cannot be read. {exception.Message}";
                throw new KvException(exception.Status, exception.Code, message, exception);
            }
        }
    }

    private async Task<KvDeletion> RunDeletionAsync(
        string bucket, KvDeletionScope scope, string? prefix, IProgress<KvDeletion>? progress, CancellationToken cancellationToken)
    {
        var started = await StartDeletionAsync(bucket, scope, prefix, cancellationToken);
        return await FollowAsync(bucket, started, state => progress?.Report(state), cancellationToken);
    }
}

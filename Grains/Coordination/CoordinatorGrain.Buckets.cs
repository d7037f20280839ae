namespace OrleansKv.Coordination;

/// <summary>Reads and changes the properties of buckets.</summary>
internal sealed partial class CoordinatorGrain : IBucketGrain
{
    /// <inheritdoc/>
    public ValueTask<BucketResult> GetBucketAsync(string bucket, CancellationToken cancellationToken) => RunAsync(
        bucket, async deadline => _buckets.WithRaise(bucket, await _buckets.ReadAsync(bucket, deadline)) with { HasBucketGrain = true },
        static error => new(error, null), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<BucketResult> PutBucketAsync(string bucket, BucketProperties properties, CancellationToken cancellationToken) =>
        RunAsync(
            bucket, async deadline => _buckets.WithRaise(bucket, await _changes.PutAsync(bucket, properties, deadline)),
            static error => new(error, null), cancellationToken);

    ValueTask<ChangedBucket> IBucketGrain.ChangeAsync(string bucket, BucketChangeRequest request, CancellationToken cancellationToken) =>
        RunAsync(
            bucket, deadline => _changes.ChangeAsync(bucket, request.ToChange(), deadline), static error => new(new(error, null), null),
            cancellationToken);

    private async ValueTask<T> RunAsync<T>(
        string bucket, Func<DateTimeOffset, Task<T>> run, Func<RequestError, T> refused, CancellationToken cancellationToken)
    {
        if ((RequestRules.CheckBucket(bucket) ?? _runner.Enter(0)) is { } error) return refused(error);
        var work = run(_runner.DeadlineOf(null));
        try
        {
            return await work.WaitAsync(cancellationToken);
        }
        finally
        {
            _requests.EndAfter(work, 0);
        }
    }
}

namespace OrleansKv.Client.Json;

/// <summary>
/// Runs a client's compare-and-set loops of one key in turn. If n of them raced, they would need about n * n requests. Correctness does
/// not depend on it.
/// </summary>
internal sealed class KeyQueues(TimeProvider time)
{
    /// <summary>Limited, so that the timeouts of an unavailable key do not add up.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly Dictionary<(string Bucket, string Key), Task> _last = [];

    public async Task<T> RunAsync<T>(string bucket, string key, Func<Task<T>> write, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task previous;
        lock (_last)
        {
            previous = _last.GetValueOrDefault((bucket, key), Task.CompletedTask);
            _last[(bucket, key)] = done.Task;
        }
        try
        {
            await previous.WaitAsync(MaxWait, time, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            cancellationToken.ThrowIfCancellationRequested();
            return await write();
        }
        finally
        {
            lock (_last)
            {
                if (_last.GetValueOrDefault((bucket, key)) == done.Task) _last.Remove((bucket, key));
            }
            done.SetResult();
        }
    }
}

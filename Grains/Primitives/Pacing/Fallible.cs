namespace OrleansKv.Primitives.Pacing;

/// <summary>Runs work that may fail in any way, such as a call to another node. The caller is told why, and goes on.</summary>
internal static class Fallible
{
    /// <summary>Why the work failed; null if it did not. A timeout may have a text of its own.</summary>
    public static async Task<string?> FailureOfAsync(Func<Task> work, string? timedOut = null)
    {
        try
        {
            await work();
            return null;
        }
        catch (Exception exception)
        {
            return exception is TimeoutException && timedOut is not null ? timedOut : exception.Reason();
        }
    }

    /// <summary>The work's result; the default if it failed.</summary>
    public static async Task<T?> TryAsync<T>(Func<Task<T>> work, Action<string> failed)
    {
        T? result = default;
        if (await FailureOfAsync(async () => result = await work()) is { } reason) failed(reason);
        return result;
    }
}

/// <summary>Background jobs that wait for other nodes, but not for each other. Used in the turns of one grain.</summary>
internal sealed class NamedJobs
{
    private readonly HashSet<string> _running = [];

    /// <summary>Runs a job unless one of that name is still under way. A failure during a stop is not reported.</summary>
    public async Task RunAsync(string name, Func<Task> job, Action<string> failed, CancellationToken stopping = default)
    {
        if (!_running.Add(name)) return;
        if (await Fallible.FailureOfAsync(job) is { } reason && !stopping.IsCancellationRequested) failed(reason);
        _running.Remove(name);
    }
}

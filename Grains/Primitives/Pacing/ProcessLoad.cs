namespace OrleansKv.Primitives.Pacing;

/// <summary>
/// Counts the requests that a front door hands to several nodes in its process. These nodes share the cores. So each of them counts as
/// busy when the process is, even if it runs only one request itself.
/// </summary>
internal sealed class ProcessLoad
{
    private int _requests;

    /// <summary>How many requests run now.</summary>
    public int Requests => Volatile.Read(ref _requests);

    /// <summary>Notes that a request begins.</summary>
    public void Begin() => Interlocked.Increment(ref _requests);

    /// <summary>Notes that it has ended.</summary>
    public void End() => Interlocked.Decrement(ref _requests);
}

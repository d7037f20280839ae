namespace OrleansKv.Coordination;

/// <summary>
/// Leaves a node time for other keys beside those that have megabytes of siblings: each read and each write of such a key carries all of them, between nodes and to their disks. Whoever
/// asks for one is answered later, by a multiple of the time that the request took; what was acknowledged is durable before.
/// </summary>
internal sealed class SiblingPace(TimeProvider time)
{
    /// <summary>So many bytes beside those of the largest value cost no time.</summary>
    internal const long FreeBytes = 1 << 20;

    /// <summary>So many times as long as the request took: other replicas, disks and the collection of garbage go on when it has been acknowledged.</summary>
    private const int Rest = 5;

    /// <summary>No answer waits longer.</summary>
    internal static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private TimeSpan _free;

    /// <summary>Completes when the answer may go.</summary>
    /// <param name="set">What was read or written.</param>
    /// <param name="started">When the request began: a timestamp.</param>
    /// <param name="deadline">When it must be answered.</param>
    public Task WaitAsync(VersionSet set, long started, DateTimeOffset deadline)
    {
        if (set.Siblings.Length < 2 || set.ValueBytes() - set.Siblings.Max(static sibling => (long)sibling.Content.Value.Length) <= FreeBytes) return Task.CompletedTask;
        TimeSpan wait;
        lock (_lock)
        {
            // One after the other: together they leave as much time as one of them alone.
            var now = time.GetElapsedTime(0);
            wait = (_free > now ? _free - now : TimeSpan.Zero) + (Rest * time.GetElapsedTime(started));
            if (wait > LongestWait) wait = LongestWait;
            _free = now + wait;
        }

        var left = deadline - time.GetUtcNow();
        if (wait > left) wait = left;
        return wait > TimeSpan.Zero ? Task.Delay(wait, time) : Task.CompletedTask;
    }
}

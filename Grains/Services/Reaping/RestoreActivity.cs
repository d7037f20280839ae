namespace OrleansKv.Services.Reaping;

/// <summary>
/// Whether this node takes a restore. A backup has a copy of each node, and they come one after the other. If a value from one expired and
/// was reaped, an older value from the next would take its place. Safe for concurrent use.
/// </summary>
internal sealed class RestoreActivity(TimeProvider time)
{
    private const long Never = long.MinValue;

    private long _last = Never;

    public void Note() => Volatile.Write(ref _last, time.GetTimestamp());

    public bool WasActiveWithin(TimeSpan span) => Volatile.Read(ref _last) is not Never and var last && time.GetElapsedTime(last) < span;
}

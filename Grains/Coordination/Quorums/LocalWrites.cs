namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// Whether this node coordinates writes with a local quorum. A far replica mints those only once all nodes know of them, because each
/// condition must then wait for it. Safe on any thread.
/// </summary>
internal sealed class LocalWrites(TimeProvider time)
{
    private const long Never = long.MinValue;

    private static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    private long _lastAt = Never;

    public bool AreRecent => Volatile.Read(ref _lastAt) is not Never and var at && time.GetElapsedTime(at) < Memory;

    public bool AreKnown { get; set; }

    public void Note() => Volatile.Write(ref _lastAt, time.GetTimestamp());
}

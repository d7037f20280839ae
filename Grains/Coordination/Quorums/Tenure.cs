namespace OrleansKv.Coordination.Quorums;

/// <summary>The time for which this node's permissions of mint locks hold. Safe on any thread.</summary>
internal sealed class Tenure(TimeProvider time)
{
    private const long Never = long.MinValue;

    private long _number = time.GetUtcNow().UtcTicks;
    private long _mintedAt = Never;

    /// <summary>Rises when the node hands over its roles, and when it takes them back. Each process begins with a higher one.</summary>
    public long Number => Volatile.Read(ref _number);

    /// <summary>How long ago the last write under a mint lock began in this tenure; null if none has.</summary>
    public TimeSpan? SinceMint => Volatile.Read(ref _mintedAt) is not Never and var at ? time.GetElapsedTime(at) : null;

    /// <summary>False from a handover until all nodes have heard of the return. Others may skip this node meanwhile.</summary>
    public bool IsKnownToAll { get; set; } = true;

    public void NoteMint() => Volatile.Write(ref _mintedAt, time.GetTimestamp());

    public long BeginNext()
    {
        Volatile.Write(ref _mintedAt, Never);
        return Interlocked.Increment(ref _number);
    }
}

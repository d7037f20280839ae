using OrleansKv.Admission.Memory;

namespace OrleansKv.Coordination.Quorums;

/// <summary>
/// What coordinators know of their calls to one node: those it has not answered, when a fallback last took its place, and how long its replicas have lately taken to answer reads of this node's
/// coordinators; of large values, which take longer, apart from others.
/// </summary>
internal sealed class NodeCalls(CoordinationOptions options, long stoodInForAt = long.MinValue)
{
    private const long Never = long.MinValue;

    private readonly ReadLatency _small = new(options.LatencyWindow);
    private readonly ReadLatency _large = new(options.LatencyWindow);

    private long _stoodInForAt = stoodInForAt;
    private long _lateAt = Never;
    private SiloAddress? _address;
    private long _incarnation;

    /// <summary>
    /// Those that the node has not answered. A request ends before all its calls do: with a node that hangs they would gather until they
    /// are forgotten, without a bound. At the bound the node is not asked, as if it were down; a few calls may begin beyond it.
    /// </summary>
    public WorkUnderWay Unanswered { get; } = new(options.MaxUnansweredCalls, options.MaxRequestBytesInFlight);

    /// <summary>The writes that the node mints or proposes. Its orderly stop waits for them.</summary>
    public WorkUnderWay Entrusted { get; } = new(int.MaxValue, long.MaxValue);

    /// <summary>Whether this node's probes have lately waited much longer for the node than for others.</summary>
    public bool IsSlow { get; set; }

    /// <summary>The present latency of the node's disk; null unless it is this node or a neighbor.</summary>
    public TimeSpan? DiskLatency { get; set; }

    /// <summary>The latency of answers with small values or none, or of those with large ones.</summary>
    public ReadLatency Latency(bool isLarge) => isLarge ? _large : _small;

    /// <summary>Notes that a quorum read has given up waiting for the node.</summary>
    public void NoteLate(TimeProvider time) => Volatile.Write(ref _lateAt, time.GetTimestamp());

    public bool WasLate(TimeProvider time) =>
        Volatile.Read(ref _lateAt) is not Never and var at && time.GetElapsedTime(at) < options.ReplicaTimeout;

    /// <summary>Notes that a fallback takes the node's place.</summary>
    public void StandIn(TimeProvider time) => Volatile.Write(ref _stoodInForAt, time.GetTimestamp());

    /// <summary>True for a node that may lack what fallbacks lately took in its place.</summary>
    public bool MayLag(TimeProvider time) => Volatile.Read(ref _stoodInForAt) is not Never and var at && time.GetElapsedTime(at) < options.CatchUpTime;

    /// <summary>The same, and true for a node whose silo or incarnation is another one than before: it was away.</summary>
    public bool MayLag(TimeProvider time, SiloAddress? address, long incarnation)
    {
        if (Interlocked.Exchange(ref _incarnation, incarnation) is not 0 and var last && last != incarnation) StandIn(time);
        if (address is not null && !address.Equals(Interlocked.Exchange(ref _address, address))) StandIn(time);
        return MayLag(time);
    }
}

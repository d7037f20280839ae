using OrleansKv.Topology.Ring;

namespace OrleansKv.Coordination.Quorums;

/// <summary>A value, and how a request for it is to be run.</summary>
/// <param name="Key">The value.</param>
/// <param name="Bucket">The properties of its bucket, with the quorums that the request asks for.</param>
/// <param name="IsSloppy">Whether fallbacks may take the place of home replicas.</param>
/// <param name="Deadline">When the request must be answered.</param>
internal sealed record DataTarget(ObjectKey Key, BucketProperties Bucket, bool IsSloppy, DateTimeOffset Deadline)
{
    /// <summary>For all steps of a request together. Orleans waits 30 seconds for an answer.</summary>
    private static readonly TimeSpan LongestExtended = TimeSpan.FromSeconds(25);

    public bool IsLinearizable => Bucket.Consistency == Consistency.Linearizable;

    /// <summary>See <see cref="NodeCatalog.KindVersionOf"/>; null for background work.</summary>
    public long? KindVersion { get; init; }

    /// <summary>A write's share of the room in a bucket that evicts. Dispose it when the write has ended.</summary>
    public IDisposable? Room { get; init; }

    /// <summary>The key must be absent.</summary>
    public bool IsCreate { get; init; }

    /// <summary>Whether "no value" is an answer to a client, which replicas that may have forgotten cannot give.</summary>
    public bool NeedsWitnesses { get; init; }

    /// <summary>The request has named no time-out, so work on a large value may go on while it makes progress.</summary>
    public bool MayBeExtended { get; init; }

    public bool IsPlain => !IsLinearizable && Bucket.Type is null;

    public UInt128 Position() => KeySpace.PositionOf(Key, Bucket.PartitionBy);

    public int RangeIn(RingSnapshot ring) => KeySpace.RangeOf(Position(), ring.KeyRanges);

    /// <summary>How many replicas a read needs.</summary>
    public NeededReplicas R => NeededReplicas.Of(Bucket.R, Bucket.N);

    /// <summary>How many replicas a write needs.</summary>
    public NeededReplicas W => NeededReplicas.Of(Bucket.W, Bucket.N);

    /// <summary>For work that has this much time, and no more.</summary>
    public DataTarget Within(TimeSpan wait, TimeProvider time) => this with { Deadline = time.GetUtcNow() + wait, MayBeExtended = false };

    /// <summary>For a step after one that has succeeded.</summary>
    public DataTarget ForNextStep(Peers peers)
    {
        var step = peers.Options.RequestTimeout;
        if (!MayBeExtended || step >= LongestExtended) return this;
        var (now, lastStart) = (peers.Time.GetUtcNow(), Deadline - step + (LongestExtended - step));
        return this with { Deadline = (now < lastStart ? now : lastStart) + step, MayBeExtended = false };
    }

    /// <summary>For a write without a condition: what a local one reads stays in the zone too, unless the bucket reads all.</summary>
    public DataTarget WithReadsOfWrite() =>
        W.IsLocal && Bucket.R.Kind != QuorumKind.All ? this with { Bucket = Bucket with { R = Bucket.W } } : this;

    /// <summary>True if the node has heard of another kind of the bucket since the request began.</summary>
    public bool IsOutdated(NodeCatalog catalog) => IsFenced(catalog) || catalog.KindVersionOf(Key.Bucket) > KindVersion;

    /// <summary>True if the request is for a plain value, and that kind has none, or places them by another separator.</summary>
    public bool IsFenced(NodeCatalog catalog) =>
        IsPlain && catalog.Find(Key.Bucket) is { } entry && (entry.IsFenced() || entry.Properties?.PartitionBy != Bucket.PartitionBy);

    /// <summary>False for the reply of a replica that knows the bucket as another kind.</summary>
    public bool Fits(ReadReply reply) =>
        !(reply.IsFenced && IsPlain) && !(reply.KindVersion > KindVersion);

    /// <summary>A cell of a value of a data type.</summary>
    /// <param name="path">Its path.</param>
    public ObjectKey CellAt(string path) => new(CellNames.BucketOf(Key.Bucket), CellNames.PrefixOf(Key.Key) + path);
}

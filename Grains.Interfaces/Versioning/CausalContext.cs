namespace OrleansKv.Versioning;

/// <summary>
/// A set of dots in compact form: a version vector, and the single dots that it does not reach. It says what a version
/// set has seen, and what a client has read.
/// </summary>
/// <param name="Vector">At most one entry per actor, in ascending order of actors.</param>
/// <param name="Dots">Dots beyond the vector, ascending, none of them covered by <paramref name="Vector"/>.</param>
/// <param name="LatestWrite">
/// No version named by the context was written later than this; a write made with the context gets a later timestamp, so
/// that the order of timestamps never contradicts causality. Without it, last-write-wins would not be a join.
/// </param>
[GenerateSerializer, Immutable, Alias("kv.CausalContext")]
public sealed record CausalContext(
    [property: Id(0)] ImmutableArray<VectorEntry> Vector,
    [property: Id(1)] ImmutableArray<Dot> Dots,
    [property: Id(2)] HybridTimestamp LatestWrite)
{
    /// <summary>The context that has seen nothing.</summary>
    public static CausalContext Empty { get; } = new([], [], default);

    /// <summary>True when the context has seen nothing.</summary>
    public bool IsEmpty => Vector.IsEmpty && Dots.IsEmpty;

    /// <summary>Equal when both name the same dots, entry by entry, with the same times.</summary>
    public bool Equals(CausalContext? other) =>
        ReferenceEquals(this, other)
        || (other is not null
            && LatestWrite == other.LatestWrite
            && Vector.AsSpan().SequenceEqual(other.Vector.AsSpan())
            && Dots.AsSpan().SequenceEqual(other.Dots.AsSpan()));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(LatestWrite, Vector.Length, Dots.Length);
}

/// <summary>One entry of a version vector: every event of the actor up to the counter is known.</summary>
/// <param name="Actor">The actor.</param>
/// <param name="Counter">The highest counter known without a gap.</param>
/// <param name="TouchedAt">When a write last touched the entry, in Unix milliseconds: what pruning goes by.</param>
[GenerateSerializer, Immutable, Alias("kv.VectorEntry")]
public readonly record struct VectorEntry(
    [property: Id(0)] Actor Actor,
    [property: Id(1)] ulong Counter,
    [property: Id(2)] long TouchedAt);

/// <summary>The unique name of one written version: the counter-th event of an actor (Preguiça et al., "Dotted Version Vectors", section 4).</summary>
/// <param name="Actor">The actor that minted the dot.</param>
/// <param name="Counter">The event's number, from 1; it rises with every write of the actor's replica, and has gaps per key.</param>
[GenerateSerializer, Immutable, Alias("kv.Dot")]
public readonly record struct Dot(
    [property: Id(0)] Actor Actor,
    [property: Id(1)] ulong Counter) : IComparable<Dot>
{
    /// <summary>Orders dots by actor, then counter.</summary>
    public int CompareTo(Dot other)
    {
        var byActor = Actor.CompareTo(other.Actor);
        return byActor != 0 ? byActor : Counter.CompareTo(other.Counter);
    }
}

/// <summary>
/// Who mints dots: one store of one node. The epoch is made when a store is made, so a node that lost its disk is a
/// new actor and never reuses a dot.
/// </summary>
/// <param name="Node">The node's name.</param>
/// <param name="Epoch">The store's epoch.</param>
[GenerateSerializer, Immutable, Alias("kv.Actor")]
public readonly record struct Actor(
    [property: Id(0)] string Node,
    [property: Id(1)] ulong Epoch) : IComparable<Actor>
{
    /// <summary>Orders actors by node name (ordinal), then epoch: the canonical order inside a context.</summary>
    public int CompareTo(Actor other)
    {
        var byNode = string.CompareOrdinal(Node, other.Node);
        return byNode != 0 ? byNode : Epoch.CompareTo(other.Epoch);
    }
}

/// <summary>
/// A hybrid logical clock's reading (Kulkarni et al., "Logical Physical Clocks"): 48 bits of Unix milliseconds above 16
/// bits of a logical counter, so that plain comparison is causal order with physical time as the guide.
/// </summary>
/// <param name="Value">The packed reading.</param>
[GenerateSerializer, Immutable, Alias("kv.HybridTimestamp")]
public readonly record struct HybridTimestamp([property: Id(0)] long Value) : IComparable<HybridTimestamp>
{
    /// <summary>Bits of the logical counter.</summary>
    public const int LogicalBits = 16;

    /// <summary>The physical part, in Unix milliseconds.</summary>
    public long UnixMilliseconds => Value >> LogicalBits;

    /// <summary>The physical part.</summary>
    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(UnixMilliseconds);

    /// <inheritdoc/>
    public int CompareTo(HybridTimestamp other) => Value.CompareTo(other.Value);
}

namespace OrleansKv.Primitives.Versioning;

/// <summary>
/// The algebra of causal contexts: sets of dots under union, kept as a vector and a cloud of single dots (the causal
/// context of Almeida, Shoker, Baquero, "Delta State Replicated Data Types"). Unlike there, a single dot is absorbed only
/// by a vector entry that covers it, never because it looks like the next one: a key's counters have gaps, so the number
/// below may be a version that somebody else has not seen.
/// </summary>
internal static class CausalContexts
{
    /// <summary>Most vectors have no more entries, and need no binary search.</summary>
    private const int ScannedEntries = 8;

    /// <summary>Tells whether the context has seen a dot.</summary>
    public static bool Contains(this CausalContext context, Dot dot) =>
        EntryOf(context.Vector.AsSpan(), dot.Actor).Counter >= dot.Counter || context.Dots.AsSpan().BinarySearch(dot) >= 0;

    /// <summary>The highest counter that the context names for an actor; 0 for none.</summary>
    public static ulong HighestCounter(this CausalContext context, Actor actor)
    {
        var highest = EntryOf(context.Vector.AsSpan(), actor).Counter;
        foreach (var dot in context.Dots)
        {
            if (dot.Counter > highest && dot.Actor == actor) highest = dot.Counter;
        }

        return highest;
    }

    /// <summary>
    /// The union of two contexts: commutative, associative and idempotent. Returns <paramref name="left"/> itself when
    /// <paramref name="right"/> adds nothing, and the other way round.
    /// </summary>
    public static CausalContext Union(this CausalContext left, CausalContext right)
    {
        if (AddsNothing(left, right)) return left;
        if (AddsNothing(right, left)) return right;
        var vector = SortedUnion.Of(left.Vector, right.Vector, static (one, other) => one.Actor.CompareTo(other.Actor), Higher);
        var dots = SortedUnion.Of(left.Dots, right.Dots, static (one, other) => one.CompareTo(other), static (one, _) => one);
        return new CausalContext(vector, dots.IsEmpty ? dots : Beyond(vector, dots), Later(left.LatestWrite, right.LatestWrite));
    }

    /// <summary>Adds one dot, and nothing below it.</summary>
    /// <param name="context">The context to add to.</param>
    /// <param name="dot">The dot.</param>
    /// <param name="written">When the dot's version was written.</param>
    public static CausalContext With(this CausalContext context, Dot dot, HybridTimestamp written) =>
        context.Union(new CausalContext([], [dot], written));

    /// <summary>
    /// Adds a dot and every earlier one of its actor. Only the replica that mints the dot may: it alone knows that it has
    /// seen all the earlier ones of the key.
    /// </summary>
    /// <param name="context">The context to add to.</param>
    /// <param name="dot">The last dot.</param>
    /// <param name="written">When the dot's version was written.</param>
    /// <param name="touchedAt">The time to keep with the vector entry, in Unix milliseconds.</param>
    public static CausalContext WithAllUpTo(this CausalContext context, Dot dot, HybridTimestamp written, long touchedAt) =>
        context.Union(new CausalContext([new VectorEntry(dot.Actor, dot.Counter, touchedAt)], [], written));

    /// <summary>
    /// The context that the writer of a new version may go on with: what it had read, and its own version. The context of
    /// the whole set would not do, because it covers siblings that this writer never saw.
    /// </summary>
    /// <remarks>
    /// A client that keeps writing with the context of its last write collects one dot a write, so dots beyond
    /// <see cref="VersioningOptions.MaxSingleDots"/> are dropped, the lowest of each actor first and never the new one.
    /// That is safe: a smaller context replaces less. The dropped versions were already replaced by the write that this
    /// context answers, so at worst a replica that has not heard of that write shows one of them as a sibling until it has.
    /// </remarks>
    /// <param name="clientContext">The context that came with the write.</param>
    /// <param name="dot">The dot minted for the write.</param>
    /// <param name="written">The new version's timestamp: <see cref="CausalContext.LatestWrite"/> of the set that the write returned.</param>
    /// <param name="options">The limits.</param>
    public static CausalContext ReplyContext(this CausalContext clientContext, Dot dot, HybridTimestamp written, VersioningOptions options)
    {
        var context = clientContext.With(dot, written);
        return ContextPruning.LimitDots(context, dot, options.MaxSingleDots - 1);
    }

    internal static HybridTimestamp Later(HybridTimestamp left, HybridTimestamp right) => left.Value >= right.Value ? left : right;

    private static bool AddsNothing(CausalContext context, CausalContext addition)
    {
        if (ReferenceEquals(context, addition)) return true;
        if (addition.LatestWrite.Value > context.LatestWrite.Value) return false;
        foreach (ref readonly var entry in addition.Vector.AsSpan())
        {
            var own = EntryOf(context.Vector.AsSpan(), entry.Actor);
            if (own.Counter < entry.Counter || own.TouchedAt < entry.TouchedAt) return false;
        }

        return addition.Dots.IsEmpty || addition.Dots.All(context.Contains);
    }

    /// <summary>The entry of an actor; the default, with the counter 0, for none.</summary>
    internal static VectorEntry EntryOf(ReadOnlySpan<VectorEntry> vector, Actor actor)
    {
        while (vector.Length > ScannedEntries)
        {
            var middle = vector.Length / 2;
            vector = actor.CompareTo(vector[middle].Actor) < 0 ? vector[..middle] : vector[middle..];
        }

        foreach (ref readonly var entry in vector)
            if (entry.Actor == actor) return entry;
        return default;
    }

    private static VectorEntry Higher(VectorEntry left, VectorEntry right) =>
        new(left.Actor, Math.Max(left.Counter, right.Counter), Math.Max(left.TouchedAt, right.TouchedAt));

    private static ImmutableArray<Dot> Beyond(ImmutableArray<VectorEntry> vector, ImmutableArray<Dot> dots) =>
        dots.RemoveAll(dot => EntryOf(vector.AsSpan(), dot.Actor).Counter >= dot.Counter);
}

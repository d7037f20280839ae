namespace OrleansKv.Versioning;

/// <summary>
/// Bounds the size of contexts. Forgetting a dot never loses a value: it can only let a replaced version that survives
/// on a stale replica come back as a sibling. So the choice is what is least likely to be still about: vector entries
/// that have not risen for the longest time, and of the single dots those lowest in their actor's order.
/// </summary>
internal static class ContextPruning
{
    /// <summary>
    /// Prunes the context of a set that a write has just made. The dots of the siblings before and after the write stay,
    /// as single dots if need be: those after it because a set contains its siblings, those before it because the other
    /// replicas still hold them and are to drop them when this set reaches them.
    /// </summary>
    internal static CausalContext Prune(
        CausalContext context, VersionSet before, ImmutableArray<VersionedValue> after, VersioningOptions options)
    {
        if (context.Vector.Length <= options.MaxVectorEntries && context.Dots.Length <= options.MaxSingleDots) return context;
        var kept = before.Siblings.Concat(after).Select(static version => version.Dot).ToHashSet();
        var limited = LimitVector(context, after, options.MaxVectorEntries);
        foreach (var dot in kept) limited = limited.With(dot, default);
        return LimitDots(limited, before.Context, kept, options.MaxSingleDots);
    }

    /// <summary>Cuts a context to a size, whatever it belongs to.</summary>
    internal static CausalContext Limit(CausalContext context, int maxVectorEntries, int maxDots) =>
        LimitDots(LimitVector(context, [], maxVectorEntries), context, [], maxDots);

    /// <summary>
    /// Keeps at most <paramref name="maxDots"/> single dots besides <paramref name="kept"/>: first those that
    /// <paramref name="known"/> does not have (nobody here had heard of them, so a stale replica most likely still holds
    /// their versions), then the highest of each actor.
    /// </summary>
    internal static CausalContext LimitDots(CausalContext context, CausalContext known, ICollection<Dot> kept, int maxDots)
    {
        if (context.Dots.Length <= maxDots) return context;
        var others = context.Dots
            .GroupBy(static dot => dot.Actor)
            .SelectMany(dots => dots.Reverse().Select((dot, depth) => (IsKnown: known.Contains(dot), depth, dot)))
            .Where(other => !kept.Contains(other.dot))
            .Order()
            .Take(maxDots)
            .Select(static other => other.dot);
        return context with { Dots = [.. context.Dots.Where(kept.Contains).Concat(others).Order()] };
    }

    /// <summary>Drops the entries beyond the limit, oldest first, those that cover a sibling last.</summary>
    private static CausalContext LimitVector(CausalContext context, ImmutableArray<VersionedValue> siblings, int maxEntries)
    {
        if (context.Vector.Length <= maxEntries) return context;
        var youngest = context.Vector
            .OrderBy(entry => siblings.Any(version => version.Dot.Actor == entry.Actor && version.Dot.Counter <= entry.Counter))
            .ThenBy(static entry => entry.TouchedAt)
            .TakeLast(maxEntries);
        return context with { Vector = [.. youngest.OrderBy(static entry => entry.Actor)] };
    }
}

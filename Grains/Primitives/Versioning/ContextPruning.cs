namespace OrleansKv.Primitives.Versioning;

/// <summary>
/// Bounds the size of contexts. Forgetting a dot never loses a value: it can only let a replaced version that survives
/// on a stale replica come back as a sibling. So the choice is what is least likely to be still about: vector entries
/// that no write has touched for the longest time, and of the single dots those lowest in their actor's order.
/// </summary>
internal static class ContextPruning
{
    /// <summary>
    /// The vector entries, and the single dots, that a version set keeps. It is no setting, because replicas with different limits would
    /// never become equal.
    /// </summary>
    internal const int MaxStored = 256;

    internal static bool IsTooLongToStore(CausalContext context) => context.Vector.Length > MaxStored || context.Dots.Length > MaxStored;

    /// <summary>Prunes a context. The versions that it covers stay covered, as single dots if need be.</summary>
    internal static CausalContext Prune(
        CausalContext context, ImmutableArray<VersionedValue> versions, int maxEntries = MaxStored, int maxDots = MaxStored)
    {
        var kept = versions.Select(static version => version.Dot).Where(context.Contains).ToHashSet();
        var limited = LimitVector(context, versions, maxEntries);
        foreach (var dot in kept) limited = limited.With(dot, default);
        return LimitDots(limited, kept, maxDots);
    }

    /// <summary>
    /// Makes the entries of a write's versions, old and new, the youngest of the vector. So an entry ages from when its last version was
    /// replaced, not from when that was written. A new actor is younger than all others, whatever its clock says.
    /// </summary>
    internal static CausalContext Refresh(CausalContext context, ImmutableArray<VersionedValue> versions, bool hasNewActor)
    {
        var latest = context.Vector.Max(static entry => entry.TouchedAt);
        if (hasNewActor && latest < long.MaxValue) latest++;
        var actors = versions.Select(static version => version.Dot.Actor).ToHashSet();
        var vector = context.Vector.Select(entry => actors.Contains(entry.Actor) ? entry with { TouchedAt = latest } : entry);
        return context with { Vector = [.. vector] };
    }

    /// <summary>Keeps at most <paramref name="maxDots"/> single dots besides <paramref name="kept"/>: each actor's highest.</summary>
    internal static CausalContext LimitDots(CausalContext context, ICollection<Dot> kept, int maxDots)
    {
        if (context.Dots.Length <= maxDots) return context;
        var others = context.Dots
            .GroupBy(static dot => dot.Actor)
            .SelectMany(dots => dots.Reverse().Select((dot, depth) => (depth, dot)))
            .Where(other => !kept.Contains(other.dot))
            .Order()
            .Take(maxDots)
            .Select(static other => other.dot);
        return context with { Dots = [.. context.Dots.Where(kept.Contains).Concat(others).Order()] };
    }

    /// <summary>The same for one kept dot. Most contexts are within the limit, and need no collection of it.</summary>
    internal static CausalContext LimitDots(CausalContext context, Dot kept, int maxDots) =>
        context.Dots.Length <= maxDots ? context : LimitDots(context, [kept], maxDots);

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

namespace OrleansKv.Primitives.Versioning;

/// <summary>The values of a version set, apart from its causality.</summary>
internal static class LiveValues
{
    /// <summary>What takes the place of an evicted value: an empty one that expired long ago. Every release reads it as that.</summary>
    internal static readonly ValueContent Evicted = ValueChecksum.Create([], null, expiresAt: 1);

    internal static bool IsEvicted(this ValueContent content) => content.ExpiresAt == Evicted.ExpiresAt && content.Value.IsEmpty;

    /// <summary>
    /// The siblings that are values and have not expired. Where a delete was concurrent with a write the tombstone stays in the set, so that
    /// the reader's context covers it, but is not shown; an expired value likewise.
    /// </summary>
    public static ImmutableArray<VersionedValue> Live(this VersionSet set, DateTimeOffset now)
    {
        foreach (var sibling in set.Siblings)
            if (!sibling.Content.IsLive(now)) return Filtered(set, now);
        return set.Siblings;

        // Apart, so that the usual case makes no closure.
        static ImmutableArray<VersionedValue> Filtered(VersionSet set, DateTimeOffset now) =>
            set.Siblings.RemoveAll(each => !each.Content.IsLive(now));
    }

    /// <summary>The sibling with a dot; null for none.</summary>
    internal static VersionedValue? Find(this VersionSet set, Dot dot)
    {
        foreach (var sibling in set.Siblings)
            if (sibling.Dot == dot) return sibling;
        return null;
    }

    /// <summary>Whether a join has dropped a live value of one of its sides.</summary>
    internal static bool LacksValueOf(this VersionSet joined, VersionSet side, TimeProvider time) => joined.Siblings != side.Siblings
        && side.Live(time.GetUtcNow()).Any(value => joined.Siblings.All(kept => kept.Dot != value.Dot));

    /// <summary>The context of the siblings that are deleted or have expired.</summary>
    public static CausalContext EndedDots(this VersionSet set, DateTimeOffset now) => set.Siblings
        .Where(sibling => !sibling.Content.IsLive(now))
        .Aggregate(CausalContext.Empty, static (ended, sibling) => ended.With(sibling.Dot, sibling.Written));

    /// <summary>True for a value that reads as one: no tombstone, and not expired.</summary>
    public static bool IsLive(this ValueContent content, DateTimeOffset now) => !content.IsTombstone && !content.HasExpired(now);

    /// <summary>True from a value's expiry on, that very millisecond included.</summary>
    public static bool HasExpired(this ValueContent content, DateTimeOffset now) =>
        content.ExpiresAt <= now.ToUnixTimeMilliseconds();

    /// <summary>
    /// True when every sibling is a tombstone or a value that expires, and there is one: without another write the key ends. False for a
    /// set without siblings, of which nothing is there to end.
    /// </summary>
    public static bool MayEnd(this VersionSet set) =>
        !set.Siblings.IsEmpty && set.Siblings.All(static sibling => sibling.Content.IsTombstone || sibling.Content.ExpiresAt is not null);

    /// <summary>
    /// From when on every sibling reads as deleted, to the millisecond: a tombstone from when it was written, a value from its expiry, or
    /// from when it was written if that is later. Null when <see cref="MayEnd"/> is false.
    /// </summary>
    public static DateTimeOffset? EndsAt(this VersionSet set)
    {
        if (!set.MayEnd()) return null;
        var end = set.Siblings.Max(static each => Math.Max(each.Written.UnixMilliseconds, each.Content.ExpiresAt ?? long.MinValue));
        return ExpiryTime.Of(end);
    }

    /// <summary>
    /// What a replica answers to a digest read: the set without its values. Dots name versions, so that it can be joined and compared like
    /// the whole one, exactly: there is no hash that two different sets could share. It must never be stored, sent to a replica or served:
    /// its contents do not match their checksums.
    /// </summary>
    public static VersionSet WithoutValues(this VersionSet set) => set with
    {
        Siblings = [.. set.Siblings.Select(static each => each with { Content = each.Content with { Value = [], ContentType = null } })],
    };

    /// <summary>The bytes of all sibling values together.</summary>
    public static long ValueBytes(this VersionSet set) =>
        set.Siblings.Aggregate(0L, static (bytes, sibling) => bytes + sibling.Content.Value.Length);

    /// <summary>True when every sibling matches its checksum.</summary>
    public static bool Verify(this VersionSet set) => set.Siblings.All(static sibling => ValueChecksum.Verify(sibling.Content));
}

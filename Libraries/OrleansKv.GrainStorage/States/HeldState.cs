namespace OrleansKv.GrainStorage.States;

/// <summary>What an activation knows of its stored state. Orleans keeps it for the activation, as the state's entity tag.</summary>
/// <param name="Current">The write that it has read or made last; null: there was no state.</param>
/// <param name="Tried">The last write of its own since then, if that may have been made although it failed; else null.</param>
/// <param name="StoreETag">The store's entity tag of <paramref name="Current"/>; null: there was no state.</param>
/// <param name="LostUpTo">The <see cref="LostMark"/> for a write that replaces what has this entity tag.</param>
internal sealed record HeldState(WriteId? Current, WriteId? Tried, string? StoreETag, long LostUpTo = 0)
{
    /// <summary>An entity tag that no state has, for what is no longer stored.</summary>
    public const string NoStoreETag = "none";

    /// <summary>Reads <see cref="ToString"/>'s text. An entity tag that this storage did not make fits no state.</summary>
    public static HeldState Parse(string? etag)
    {
        if (string.IsNullOrEmpty(etag))
            return new HeldState(null, null, null);
        var parts = etag.Split('/', 3);
        if (parts.Length != 3)
            return new HeldState(new WriteId(0, Guid.AllBitsSet, IsClear: false), null, NoStoreETag);
        var (current, lostUpTo) = LostMark.Split(parts[0]);
        return new HeldState(Write(current), Write(parts[1]), parts[2].Length > 0 ? parts[2] : null, lostUpTo);

        static WriteId? Write(string text) => WriteId.TryParse(text, out var write) ? write : null;
    }

    /// <summary>
    /// Names the next write. While it is not known what became of the last one, its successors are known by the same number.
    /// </summary>
    public WriteId Next(bool isClear, DateTimeOffset now) =>
        new(((Tried ?? Current)?.Revision ?? 0) + 1, Tried?.Unique ?? Guid.CreateVersion7(now), isClear);

    /// <summary>
    /// Whether a state that was found is the one that the activation knows, or a write of its own. Anything else somebody else has written.
    /// </summary>
    /// <param name="found">The write that was found; null: there is no state.</param>
    public bool Knows(WriteId? found) => found is not { } write
        ? Current is null or { IsClear: true }
        : write == Current || (Tried is { } tried && write.Unique == tried.Unique && write.Revision <= tried.Revision);

    public override string ToString() => $"{Current}{LostMark.Of(LostUpTo)}/{Tried}/{StoreETag}";
}

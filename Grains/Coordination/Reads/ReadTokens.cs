namespace OrleansKv.Coordination.Reads;

/// <summary>
/// Makes the context token and the entity tag of a read. Each takes a cryptographic hash, so those of keys that are read often are kept.
/// Keys share a fixed number of slots, which hold no values. Used by all coordinators of a silo without a lock.
/// </summary>
internal sealed class ReadTokens(ContextTokens tokens)
{
    /// <summary>Of a key and its token together. It bounds the memory of a slot.</summary>
    internal const int MaxKeptLength = 256;

    private const int SlotBits = 12;

    private readonly (ulong LastRead, Kept? Kept)[] _slots = new (ulong, Kept?)[1 << SlotBits];

    public (string? Token, string? Tag) Of(ObjectKey key, VersionSet set, DateTimeOffset now)
    {
        // The tag of several versions changes when one of them expires.
        if (set.Siblings is not [var only] || !only.Content.IsLive(now)) return Make(key, set, now);
        var hash = ((ulong)only.Written.Value + only.Content.Checksum) * 0x9E37_79B9_7F4A_7C15;
        ref var slot = ref _slots[hash >> (64 - SlotBits)];
        // A replica's cache returns the same objects until the key changes.
        if (slot.Kept is { } kept && ReferenceEquals(kept.Context, set.Context) && kept.Dot == only.Dot && kept.Key == key)
            return kept.Texts;
        var texts = Make(key, set, now);
        // Only from the second read on, so that a scan makes no garbage that survives a collection.
        if (slot.LastRead == hash && key.Key.Length + texts.Token?.Length <= MaxKeptLength)
            slot.Kept = new(key, set.Context, only.Dot, texts);
        slot.LastRead = hash;
        return texts;
    }

    /// <summary>A client that is shown one of several versions has not seen the others: its tokens cover that one.</summary>
    public (string? Token, string? Tag) OfSibling(ObjectKey key, VersionSet set, Dot shown, DateTimeOffset now)
    {
        var live = set.Live(now);
        if (live.All(sibling => sibling.Dot == shown)) return Of(key, set, now);
        return live.FirstOrDefault(sibling => sibling.Dot == shown) is { } version
            ? (tokens.Encode(key, CausalContext.Empty.With(shown, version.Written), set.Siblings), VersionSetTag.Of(set, shown, now))
            : (null, null);
    }

    private (string? Token, string? Tag) Make(ObjectKey key, VersionSet set, DateTimeOffset now) =>
        (set.Context.IsEmpty ? null : tokens.Encode(key, set.Context, set.Siblings), VersionSetTag.Of(set, now));

    private sealed record Kept(ObjectKey Key, CausalContext Context, Dot Dot, (string? Token, string? Tag) Texts);
}

using System.Collections.Immutable;
using System.Globalization;
using OrleansKv.Client;

namespace OrleansKv.GrainStorage.States;

/// <summary>What the store has of a state: mostly one write, and more where writers reached different nodes.</summary>
internal sealed class StoredState(KvGetResult read)
{
    /// <summary>The writes, the latest first. The store may have one of them twice.</summary>
    private readonly ImmutableArray<(WriteId Id, KvValue Value)> _writes =
    [
        .. read.Siblings.Select(static sibling => (Id: WriteId.Of(LostMark.Split(sibling.ContentType).Text), sibling))
            .DistinctBy(static write => write.Id)
            .OrderByDescending(static write => write.Id),
    ];

    private readonly string? _etag = read.ETag;
    private readonly long _mark = read.Siblings.Select(static value => LostMark.Split(value.ContentType).Revision).DefaultIfEmpty().Max();

    /// <summary>What an activation knows that reads it.</summary>
    public HeldState Held => new(_writes.IsEmpty ? null : _writes[0].Id, null, _etag, LostUpTo);

    /// <summary>The value that counts; null when there is no state.</summary>
    public KvValue? Value => _writes.IsEmpty ? null : _writes[0].Value;

    /// <summary>The state's bytes; none when there is no state.</summary>
    public ReadOnlyMemory<byte> Bytes => Value?.Bytes ?? default;

    /// <summary>True when the two latest writes have the same revision. One of their activations may be about to give way.</summary>
    public bool IsContested => _writes.Length > 1 && _writes[0].Id.Revision == _writes[1].Id.Revision;

    /// <summary>The <see cref="LostMark"/>. Only the latest write counts, so the others have lost too.</summary>
    public long LostUpTo => Math.Max(_mark, _writes.Length > 1 ? _writes[1].Id.Revision : 0);

    public bool Has(WriteId write) => _writes.Any(other => other.Id == write);

    /// <summary>Whether it has a write with this <see cref="WriteId.Unique"/>. A failed write shares that with the next ones.</summary>
    public bool HasWriteBy(Guid unique) => _writes.Any(own => own.Id.Unique == unique);

    /// <summary>
    /// Somebody else's write that stands beside this one, or beside a failed one of the same activation before it. Null when there is none.
    /// </summary>
    /// <param name="write">The write.</param>
    /// <param name="basis">The state that it was to replace. Only later revisions are rivals.</param>
    public (WriteId Id, ReadOnlyMemory<byte> Bytes)? RivalOf(WriteId write, WriteId? basis)
    {
        if (!HasWriteBy(write.Unique))
            return null;
        foreach (var (id, value) in _writes)
        {
            if (id.Unique != write.Unique && id.Revision > (basis?.Revision ?? 0))
                return (id, value.Bytes);
        }
        return null;
    }
}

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
    public WriteId Next(bool isClear, DateTimeOffset now, bool isInParts = false) =>
        new(((Tried ?? Current)?.Revision ?? 0) + 1, Tried?.Unique ?? Guid.CreateVersion7(now), isClear, isInParts);

    /// <summary>
    /// Whether a state that was found is the one that the activation knows, or a write of its own. Anything else somebody else has written.
    /// </summary>
    /// <param name="found">The write that was found; null: there is no state.</param>
    public bool Knows(WriteId? found) => found is not { } write
        ? Current is null or { IsClear: true }
        : write == Current || (Tried is { } tried && write.Unique == tried.Unique && write.Revision <= tried.Revision);

    public override string ToString() => $"{Current}{LostMark.Of(LostUpTo)}/{Tried}/{StoreETag}";
}

/// <summary>
/// Names a write of a state. It is kept in the media type of the value, so that the bytes are the serializer's alone. Of several values of
/// one key the one of the latest write counts.
/// </summary>
/// <param name="Revision">One more than that of the write before it.</param>
/// <param name="Unique">Tells writes of the same revision apart. It begins with the time.</param>
/// <param name="IsClear">True when the write cleared the state.</param>
/// <param name="IsInParts">True when the value is only the manifest of <see cref="StateParts"/>.</param>
internal readonly record struct WriteId(long Revision, Guid Unique, bool IsClear, bool IsInParts = false) : IComparable<WriteId>
{
    private const string MediaType = "application/x-grain-state;write=";
    private const string Cleared = "cleared", InParts = "parts";

    public string ContentType => MediaType + this;

    /// <summary>The write of a value. One that was not written by a grain, such as an imported one, comes before all others.</summary>
    public static WriteId Of(string contentType) =>
        contentType.StartsWith(MediaType, StringComparison.Ordinal) && TryParse(contentType[MediaType.Length..], out var write)
            ? write
            : default;

    public static bool TryParse(string text, out WriteId write)
    {
        var parts = text.Split('-');
        write = default;
        if (parts is not ([_, _] or [_, _, Cleared or InParts])
            || !long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            || !Guid.TryParseExact(parts[1], "N", out var unique))
        {
            return false;
        }
        write = new WriteId(revision, unique, IsClear: parts[^1] == Cleared, IsInParts: parts[^1] == InParts);
        return true;
    }

    public int CompareTo(WriteId other) => (Revision, Unique).CompareTo((other.Revision, other.Unique));

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Revision}-{Unique:N}{(IsClear ? $"-{Cleared}" : IsInParts ? $"-{InParts}" : "")}");
}

/// <summary>
/// The highest revision of a write that has lost against a concurrent one. Each write passes the mark on, behind its own name. If a write
/// has been replaced and the mark is below its revision, others have built on it. A state that never had concurrent writes has no mark.
/// A linearizable bucket loses no writes. There the mark is the revision that a migration copied.
/// </summary>
internal static class LostMark
{
    private const string Parameter = ";lost=";

    /// <summary>The text to put behind the name of a write; empty for 0.</summary>
    public static string Of(long revision) => revision == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{Parameter}{revision}");

    /// <summary>Takes the mark off the end of a text. The revision is 0 if there is no mark.</summary>
    public static (string Text, long Revision) Split(string text) =>
        text.Split(Parameter) is [var rest, var mark] && long.TryParse(mark, NumberStyles.None, CultureInfo.InvariantCulture, out var lost)
            ? (rest, lost)
            : (text, 0);
}

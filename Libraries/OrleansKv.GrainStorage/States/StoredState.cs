using System.Collections.Immutable;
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

    /// <summary>The state's bytes; none when there is no state.</summary>
    public ReadOnlyMemory<byte> Bytes => _writes.IsEmpty ? default : _writes[0].Value.Bytes;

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

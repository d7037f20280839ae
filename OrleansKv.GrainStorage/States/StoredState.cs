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

    /// <summary>True when two activations wrote at once, of which one is about to give way.</summary>
    public bool IsContested => _writes.Length > 1 && _writes[0].Id.Revision == _writes[1].Id.Revision;

    /// <summary>The <see cref="LostMark"/>. Only the latest write counts, so the others have lost too.</summary>
    public long LostUpTo => Math.Max(_mark, _writes.Length > 1 ? _writes[1].Id.Revision : 0);

    public bool Has(WriteId write) => _writes.Any(other => other.Id == write);

    /// <summary>A write of somebody else that did not know of this one, and that is not older; null when there is none.</summary>
    public (WriteId Id, ReadOnlyMemory<byte> Bytes)? RivalOf(WriteId write)
    {
        foreach (var (id, value) in _writes)
        {
            if (id != write && id.Revision >= write.Revision)
                return (id, value.Bytes);
        }
        return null;
    }
}

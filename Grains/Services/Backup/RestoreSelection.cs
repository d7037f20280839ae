using System.Buffers;

namespace OrleansKv.Services.Backup;

/// <summary>The keys that a restore takes from a backup, and the bucket that they go to. Pure.</summary>
/// <param name="bucket">Null for all.</param>
/// <param name="prefix">Empty for all keys.</param>
/// <param name="newName">Null if the bucket keeps its name.</param>
internal sealed class RestoreSelection(string? bucket = null, string prefix = "", string? newName = null)
{
    private readonly string _cells = CellNames.BucketOf(bucket ?? ""), _newCells = CellNames.BucketOf(newName ?? "");

    /// <summary>Changes only the random half of an epoch.</summary>
    private readonly uint _salt = (uint)KeyHash.Of(bucket ?? "", newName) | 1;

    public string? Bucket => bucket;

    public string Prefix => prefix;

    public string? NewName => newName == bucket ? null : newName;

    /// <summary>The name of a cell begins with the key of its value. A head goes with any key of its partition.</summary>
    public bool Takes(ObjectKey key) => bucket is null || ((key.Bucket == bucket || key.Bucket == _cells)
        && (PartitionNames.IsHead(key.Key)
            ? PartitionNames.MayBelongTo(prefix, key.Key)
            : PartitionNames.OwnerOf(key.Key).StartsWith(prefix, StringComparison.Ordinal)));

    /// <summary>
    /// A record under the new name. A dot orders only the writes of its own key, so the history moves to actors that no node has.
    /// Otherwise it could replace the target's own writes, or lose to them. The same names give the same actors, so a repeat changes
    /// nothing, and a later backup replaces an earlier one.
    /// </summary>
    public KeyVersions Rename(KeyVersions record)
    {
        if (NewName is not { } name) return record;
        var (key, set) = (record.Key with { Bucket = record.Key.Bucket == bucket ? name : _newCells }, record.Set);
        if (set.IsRegister()) return new(key, set);
        var context = set.Context with
        {
            Vector = [.. set.Context.Vector.Select(each => each with { Actor = Moved(each.Actor) }).OrderBy(static each => each.Actor)],
            Dots = [.. set.Context.Dots.Select(Moved).Order()],
        };
        var versions = set.Siblings.Select(each => each with { Dot = Moved(each.Dot), Content = Moved(key, each.Content) });
        return new(key, new VersionSet(context, [.. versions.OrderBy(static each => each.Dot)]));
    }

    private Actor Moved(Actor actor) => actor with { Epoch = actor.Epoch ^ _salt };

    private Dot Moved(Dot dot) => dot with { Actor = Moved(dot.Actor) };

    /// <summary>A counter has actors in its content too. Its media type marks a deletion of the old bucket, and goes.</summary>
    private ValueContent Moved(ObjectKey key, ValueContent content)
    {
        // A new checksum must not hide damage.
        if (key.Bucket != _newCells || CellNames.TypeOf(key.Key) != DataType.Counter || content.IsTombstone
            || !ValueChecksum.Verify(content))
            return content;
        var (cell, bytes) = (CounterCell.Read(content.Value.AsSpan()), new ArrayBufferWriter<byte>());
        var parts = cell.Parts.Select(part => part with { Actor = Moved(part.Actor) }).ToImmutableArray().Sort(CounterPart.Compare);
        (cell with { Parts = parts }).Write(bytes, CellNames.IsShare(key.Key) ? CounterIds.None : null);
        return ValueChecksum.Create([.. bytes.WrittenSpan], contentType: null, content.ExpiresAt);
    }
}

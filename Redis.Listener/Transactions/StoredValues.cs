using System.Collections.Immutable;
using System.Runtime.InteropServices;
using OrleansKv.Consensus;
using OrleansKv.Versioning;

namespace OrleansKv.Redis.Listener.Transactions;

/// <summary>Makes a value's content, with the store's checksum.</summary>
internal delegate ValueContent MakeContent(ImmutableArray<byte> value, string? mediaType, long? expiresAt);

/// <summary>Converts between the values of commands and the steps of a transaction.</summary>
internal sealed class StoredValues(MakeContent make)
{
    private static readonly RegisterOperation Delete = new(RegisterAction.Delete);

    /// <exception cref="InvalidDataException">The value is damaged.</exception>
    public StoredValue? Read(RegisterAnswer answer)
    {
        if (answer.Content is not { } content) return null;
        return make(content.Value, content.ContentType, content.ExpiresAt).Checksum == content.Checksum
            ? new(ImmutableCollectionsMarshal.AsArray(content.Value)!, content.ContentType, content.ExpiresAt)
            : throw new InvalidDataException("A value did not match its checksum on arrival.");
    }

    public ImmutableArray<RegisterOperation> Write(StoredValue? before, StoredValue? after, bool mayGrow, bool hasNewPages)
    {
        // A key that was created and deleted again has changed for those who watch it.
        if (after is null) return before is null ? [new(RegisterAction.Shrink) { Content = make([], null, null) }, Delete] : [Delete];
        var content = make(ImmutableCollectionsMarshal.AsImmutableArray(after.Bytes), after.MediaType, after.ExpiresAt);
        var shrinks = !mayGrow && after.Size <= before?.Size;
        var amount = hasNewPages ? RegisterOperation.FollowsPages : after.IsPaged ? RegisterOperation.KeepsPages : 0;
        return [new(shrinks ? RegisterAction.Shrink : RegisterAction.Put) { Content = content, Amount = amount }];
    }
}

using System.Runtime.InteropServices;

namespace OrleansKv.Versioning;

/// <summary>
/// All that a replica knows of one key: the context of everything it has seen, and the siblings that nothing seen has
/// replaced. The dots of the siblings are part of the context.
/// </summary>
/// <param name="Context">Every dot seen, surviving or replaced.</param>
/// <param name="Siblings">The surviving versions, in ascending order of dots.</param>
[GenerateSerializer, Immutable, Alias("kv.VersionSet")]
public sealed record VersionSet(
    [property: Id(0)] CausalContext Context,
    [property: Id(1)] ImmutableArray<VersionedValue> Siblings)
{
    /// <summary>Null for none.</summary>
    [Id(2)]
    private readonly byte[]? _receipts;

    /// <summary>A key of which nothing is known.</summary>
    public static VersionSet Empty { get; } = new(CausalContext.Empty, []);

    /// <summary>The latest writes that had an idempotency key, packed as they are stored. Shared, and never changed.</summary>
    internal byte[]? Receipts
    {
        get => _receipts;
        init => _receipts = value;
    }

    /// <summary>True when nothing is known of the key.</summary>
    public bool IsNothing => Siblings.IsEmpty && Context.IsEmpty;
}

/// <summary>One written version of a key, or the tombstone that says "deleted".</summary>
/// <param name="Dot">The version's unique name.</param>
/// <param name="Written">When it was written, by the hybrid logical clock of the replica that minted the dot.</param>
/// <param name="Content">What was written.</param>
[GenerateSerializer, Immutable, Alias("kv.VersionedValue")]
public sealed record VersionedValue(
    [property: Id(0)] Dot Dot,
    [property: Id(1)] HybridTimestamp Written,
    [property: Id(2)] ValueContent Content);

/// <summary>What a client wrote: the bytes, their media type, how long they live, and a checksum over all of it made by the coordinator.</summary>
/// <param name="Value">The bytes; empty for a tombstone.</param>
/// <param name="ContentType">The media type as the client gave it, or null.</param>
/// <param name="Checksum">CRC32C over everything else, checked by every replica and by the reader.</param>
/// <param name="IsTombstone">True for "deleted".</param>
/// <param name="ExpiresAt">From when on the value reads as deleted, in Unix milliseconds; null for never, and of a tombstone.</param>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.ValueContent")]
public sealed record ValueContent(
    ImmutableArray<byte> Value,
    [property: Id(1)] string? ContentType,
    [property: Id(2)] uint Checksum,
    [property: Id(3)] bool IsTombstone,
    [property: Id(4)] long? ExpiresAt = null)
{
    /// <summary>What is sent: Orleans writes an array of bytes in one piece, and an immutable one byte by byte.</summary>
    [Id(0)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    /// <summary>The bytes; empty for a tombstone.</summary>
    public ImmutableArray<byte> Value
    {
        get => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
        init => _bytes = ImmutableCollectionsMarshal.AsArray(value);
    }
}

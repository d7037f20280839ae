using System.Runtime.InteropServices;
using OrleansKv.Replicas;

namespace OrleansKv.Redis;

/// <summary>A command's arguments, or replies, in a message. The bytes are shared and not copied, so nobody may change them.</summary>
[GenerateSerializer, Immutable, Alias("kv.ByteStrings")]
internal readonly record struct ByteStrings([property: Id(0)] ImmutableArray<CallBatch> Items)
{
    public byte[] this[int index] => ImmutableCollectionsMarshal.AsArray(Items[index].Value)!;

    public static ByteStrings Of(byte[][] strings) => new(ImmutableCollectionsMarshal.AsImmutableArray(
        Array.ConvertAll(strings, static each => new CallBatch(ImmutableCollectionsMarshal.AsImmutableArray(each)))));

    /// <summary>About what they take in a message.</summary>
    public long Bytes() => Items.Aggregate(0L, static (sum, each) => sum + 8 + each.Value.Length);

    public byte[][] ToArrays() =>
        Array.ConvertAll(ImmutableCollectionsMarshal.AsArray(Items)!, static each => ImmutableCollectionsMarshal.AsArray(each.Value)!);
}

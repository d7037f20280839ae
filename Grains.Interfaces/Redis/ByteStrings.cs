namespace OrleansKv.Redis;

/// <summary>A command's arguments, or replies, in a message. The arrays are shared and not copied, so nobody may change them.</summary>
[GenerateSerializer, Immutable, Alias("kv.ByteStrings")]
internal readonly record struct ByteStrings
{
    [Id(1)]
    private readonly byte[][] _items;

    private ByteStrings(byte[][] items) => _items = items;

    public byte[][] Items => _items;

    public static ByteStrings Of(byte[][] strings) => new(strings);

    /// <summary>About what they take in a message.</summary>
    public long Bytes()
    {
        var bytes = 0L;
        foreach (var item in _items) bytes += 8 + item.Length;
        return bytes;
    }
}

namespace OrleansKv.Primitives.Crdts;

/// <summary>
/// The id of an operation as cells keep it: the hash of the client's idempotency key, in which 16 bits are flipped by a fingerprint of the
/// operation. So a retry has the same 64 bits, and another operation under that key differs only in those 16. Cells store nothing more.
/// </summary>
/// <param name="Value">The id.</param>
/// <param name="Fingerprint">The flipped bits, if cells are to look for another use of the key; else 0.</param>
internal readonly record struct OperationId(ulong Value, ushort Fingerprint = 0)
{
    /// <summary>Clear of the bits that choose a counter's share, so that all uses of a key meet in one cell.</summary>
    private const int Shift = 16;

    private const ulong FingerprintBits = (ulong)ushort.MaxValue << Shift;

    /// <summary>No setting allows more maps in each other.</summary>
    private const int MostDepth = 32;

    /// <summary>The id of the same operation from before feature level 3, which had no fingerprints.</summary>
    public ulong Bare => Value ^ ((ulong)Fingerprint << Shift);

    /// <summary>The id of an operation, or of the delete of a whole value if that is null.</summary>
    public static OperationId Of(ulong key, DataOperation? operation)
    {
        var fingerprint = (ushort)((HashOf(operation, MostDepth) % ushort.MaxValue) + 1);
        return new(key ^ ((ulong)fingerprint << Shift), fingerprint);
    }

    /// <summary>Whether an id is that of another operation under the same key.</summary>
    public bool ConflictsWith(ulong other) => other != Value && other != Bare && ((other ^ Value) & ~FingerprintBits) == 0;

    /// <summary>The order of elements and fields does not count: a program that retries may take them from a hash table.</summary>
    private static ulong HashOf(DataOperation? operation, int depth)
    {
        if (operation is null || depth < 0) return 0;
        var hash = KeyHash.Mix(KeyHash.Of("amount", operation.Json) + (ulong)operation.Amount) + (ulong)operation.Type;
        foreach (var element in operation.Add.AsSpan()) hash += KeyHash.Of("add", element);
        foreach (var element in operation.Remove.AsSpan()) hash += KeyHash.Of("remove", element);
        foreach (var field in operation.Fields.AsSpan())
            hash += KeyHash.Mix(KeyHash.Of("field", field?.Name) + HashOf(field?.Operation, depth - 1));
        return KeyHash.Mix(hash);
    }
}

namespace OrleansKv.Services.Keyspace;

/// <summary>
/// The order of a scan: by key range, then by the top bits of the key's hash. No write or change of the ring alters it, so a position is a
/// cursor that needs no state. It has at most 52 bits, which fit a JavaScript number. Keys that share a position share a page.
/// </summary>
internal static class ScanPosition
{
    private const int HashBits = 36;

    public static long Of(int range, ulong hash = 0) => ((long)range << HashBits) | (long)(hash >> (64 - HashBits));

    public static int RangeOf(long position) => (int)(position >> HashBits);

    public static ulong FirstHashOf(long position) => (ulong)position << (64 - HashBits);
}

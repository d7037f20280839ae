namespace OrleansKv.Storage.Index;

/// <summary>
/// A Bloom filter of key hashes that keeps all bits of a key in one word, so that a lookup touches little memory (Putze et al., 2007). At
/// its capacity, it passes about one absent key in fifty. Safe for concurrent use.
/// </summary>
internal static class KeyFilter
{
    private const int KeysPerWord = 5;

    public static long WordsFor(long capacity) => (capacity / KeysPerWord) + 1;

    public static void Add(ulong[] filter, ulong hash) => Interlocked.Or(ref WordOf(filter, hash), BitsOf(hash));

    public static bool MayContain(ulong[] filter, ulong hash) => (~Volatile.Read(ref WordOf(filter, hash)) & BitsOf(hash)) == 0;

    /// <summary>A shift uses the lowest six bits of its count.</summary>
    private static ulong BitsOf(ulong hash) =>
        (1UL << (int)hash) | (1UL << (int)(hash >> 6)) | (1UL << (int)(hash >> 12)) | (1UL << (int)(hash >> 18));

    private static ref ulong WordOf(ulong[] filter, ulong hash) => ref filter[Math.BigMul(hash, (ulong)filter.Length, out _)];
}

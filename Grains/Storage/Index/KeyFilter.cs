namespace OrleansKv.Storage.Index;

/// <summary>
/// A Bloom filter of key hashes that keeps all bits of a key in one word, so a lookup misses the processor's cache once at most (Putze et
/// al., 2007). At its capacity, it passes about one absent key in fifty. Safe for concurrent use.
/// </summary>
internal sealed class KeyFilter(long capacity)
{
    private const int KeysPerWord = 5;

    private readonly ulong[] _words = new ulong[BytesFor(capacity) / sizeof(ulong)];

    public static long BytesFor(long capacity) => ((capacity / KeysPerWord) + 1) * sizeof(ulong);

    public void Add(ulong hash) => Interlocked.Or(ref WordOf(hash), BitsOf(hash));

    public bool MayContain(ulong hash) => (~Volatile.Read(ref WordOf(hash)) & BitsOf(hash)) == 0;

    /// <summary>A shift uses the lowest six bits of its count.</summary>
    private static ulong BitsOf(ulong hash) =>
        (1UL << (int)hash) | (1UL << (int)(hash >> 6)) | (1UL << (int)(hash >> 12)) | (1UL << (int)(hash >> 18));

    private ref ulong WordOf(ulong hash) => ref _words[Math.BigMul(hash, (ulong)_words.Length, out _)];
}

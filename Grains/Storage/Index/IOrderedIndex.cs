using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Index;

/// <summary>
/// Rows in the byte order of their keys. A crash takes it back to the end of some batch, no earlier than the last flush. Safe for
/// concurrent use, with one writer at a time. All but <see cref="TryGet"/> may block, and so belong in <see cref="RunAsync"/>.
/// A full disk is a <see cref="StoreFullException"/>, and a lack of file handles a <see cref="StoreUnavailableException"/>.
/// Both pass. Any other <see cref="IOException"/> means damage.
/// </summary>
internal interface IOrderedIndex : IDisposable
{
    /// <summary>The value of a row; null if there is none.</summary>
    byte[]? Get(ReadOnlySpan<byte> key);

    /// <summary>Like <see cref="Get"/>, on any thread. False if that would read the disk, or fail.</summary>
    bool TryGet(ReadOnlySpan<byte> key, out byte[]? value);

    /// <summary>The rows from one key on and before another, as they are now: the cursor sees no later batch.</summary>
    /// <remarks><paramref name="isReverse"/>: whether the last of them comes first.</remarks>
    IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false);

    /// <summary>Writes all rows or none. They come in ascending order, each key once. A null value deletes its row.</summary>
    void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows);

    /// <summary>Makes all earlier batches durable. It may run beside a write.</summary>
    void Flush();

    /// <summary>Durably drops all rows, however damaged they are. Concurrent reads end normally or with an exception.</summary>
    void Clear();

    /// <summary>Runs work on a thread that may block. An index that never blocks runs it at once.</summary>
    ValueTask<T> RunAsync<T>(Func<T> work);
}

/// <summary>Walks over rows. Key and value are valid until the next move.</summary>
internal interface IRowCursor : IDisposable
{
    ReadOnlySpan<byte> Key { get; }

    ReadOnlySpan<byte> Value { get; }

    /// <summary>False only at the true end. A scan that fails throws.</summary>
    bool MoveNext();
}

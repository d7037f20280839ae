using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage.Files;

/// <summary>A directory of a node's store: the only way to the disk, so that a test or a simulator can put another disk there.</summary>
public interface IStoreDirectory
{
    /// <summary>How messages name the directory: its path.</summary>
    string Name { get; }

    /// <summary>The names of the files in it.</summary>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    ValueTask<IReadOnlyList<string>> ListAsync();

    /// <summary>Opens a file for reading and writing.</summary>
    /// <exception cref="IOException">The file is not there or cannot be opened.</exception>
    ValueTask<IStoreFile> OpenAsync(string name);

    /// <summary>Makes a file, in place of one of that name, that reads as zeros and has its space on the disk already.</summary>
    /// <param name="name">The file's name.</param>
    /// <param name="length">The file's length in bytes.</param>
    /// <exception cref="StoreFullException">There is no space for it; no file is left behind.</exception>
    /// <exception cref="IOException">The file cannot be made.</exception>
    ValueTask<IStoreFile> CreateAsync(string name, long length);

    /// <summary>Renames a file, in place of one that has the new name; an open file stays usable.</summary>
    /// <exception cref="IOException">The file cannot be renamed.</exception>
    ValueTask RenameAsync(string name, string newName);

    /// <summary>
    /// A number that stays the same while a file is written or renamed, and differs in a copy. Always 0 if the directory cannot tell.
    /// The caller holds the lock.
    /// </summary>
    /// <exception cref="IOException">The file cannot be examined.</exception>
    ValueTask<uint> GetStampAsync(string name) => default;

    /// <summary>Deletes a file.</summary>
    /// <exception cref="IOException">The file cannot be deleted.</exception>
    ValueTask DeleteAsync(string name);

    /// <summary>Makes durable which files the directory has.</summary>
    /// <exception cref="IOException">It failed.</exception>
    ValueTask SyncAsync();

    /// <summary>Takes the directory for this process alone, until the lock is disposed of or the process ends.</summary>
    /// <exception cref="StoreUnusableException">Somebody else has it.</exception>
    /// <exception cref="IOException">The lock cannot be taken.</exception>
    ValueTask<IAsyncDisposable> LockAsync();

    /// <summary>
    /// Runs work that does nothing but compute and use this directory's files where those may block, so that a batch with its
    /// sync costs one change of threads. On a disk that does not block, that is at once, in the caller's turn.
    /// </summary>
    /// <param name="work">What to do. It awaits nothing but calls of this directory and its files.</param>
    ValueTask RunAsync(Func<ValueTask> work);

    /// <summary>Opens the store's index; an empty one if it is missing or unreadable. The caller holds the lock.</summary>
    internal ValueTask<IOrderedIndex> OpenIndexAsync(ILogger logger) => new(new MemoryIndex());

    /// <summary>The size of the disk, and how much of it is free; null if the directory cannot tell.</summary>
    /// <exception cref="IOException">The disk cannot be examined.</exception>
    internal ValueTask<(long Total, long Free)?> GetSpaceAsync() => default;

    /// <summary>Checks that the open files are those that a restart would find. The caller holds the lock.</summary>
    /// <param name="all">Whether to look at older files even if the directory shows no change.</param>
    /// <exception cref="IOException">They are not.</exception>
    internal ValueTask CheckFilesAsync(bool all) => default;
}

/// <summary>
/// An open file of a store. One writer at a time; reads may go on beside it. Every failure is an <see cref="IOException"/>.
/// What was written is durable only after a <see cref="SyncAsync"/> that began after the write had completed.
/// </summary>
public interface IStoreFile : IAsyncDisposable
{
    /// <summary>The file's length in bytes, preallocated bytes that were never written included: they read as zeros.</summary>
    long Length { get; }

    /// <summary>Fills the buffer from an offset.</summary>
    /// <returns>The bytes read: fewer than the buffer takes only where the file ends.</returns>
    /// <exception cref="IOException">The bytes cannot be read.</exception>
    /// <exception cref="ObjectDisposedException">The file has been closed.</exception>
    ValueTask<int> ReadAsync(Memory<byte> buffer, long offset);

    /// <summary>Fills the buffer from an offset at once, on any thread; false where that would take reading from the disk.</summary>
    /// <exception cref="ObjectDisposedException">The file has been closed.</exception>
    bool TryRead(Memory<byte> buffer, long offset) => false;

    /// <summary>Like <see cref="ReadAsync"/>, but from the disk itself where the system can do that. Its cache stays as it is.</summary>
    internal ValueTask<int> ReadUncachedAsync(Memory<byte> buffer, long offset) => ReadAsync(buffer, offset);

    /// <summary>Writes buffers one after the other, from an offset on. After a failure, any part of the bytes may have been written.</summary>
    /// <exception cref="StoreFullException">There is no space left.</exception>
    /// <exception cref="IOException">The bytes cannot be written.</exception>
    ValueTask WriteAsync(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long offset);

    /// <summary>Makes durable what was written, and the file's length. After a failure nothing is known of the writes since the sync before.</summary>
    /// <exception cref="IOException">It failed; another try that succeeds would prove nothing.</exception>
    ValueTask SyncAsync();

    /// <summary>
    /// Does now what a later sync of bytes there would have to tell the file system besides. They have never been written, and
    /// nobody writes them, or cuts the file, meanwhile. It changes nothing that a read can see, and never blocks its caller.
    /// </summary>
    /// <exception cref="IOException">It failed; nothing is lost.</exception>
    ValueTask PrepareAsync(long offset, int length);

    /// <summary>Cuts the file at a length.</summary>
    /// <exception cref="IOException">It cannot be cut.</exception>
    ValueTask TruncateAsync(long length);

    /// <summary>Drops all bytes from an offset on, so that they read as zeros; the length stays. It needs no space.</summary>
    /// <exception cref="IOException">They cannot be dropped.</exception>
    ValueTask ClearAsync(long offset);
}

/// <summary>The disk, or its quota, has no space left. Nothing that was acknowledged is affected.</summary>
public sealed class StoreFullException(string message, Exception? innerException = null) : IOException(message, innerException);

using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>Indexes that last until they are disposed of, for more rows than fit in memory.</summary>
internal static class ScratchIndex
{
    internal const string Prefix = "orleanskv-index-";

    /// <summary>Opens an empty index in a private directory, or in memory if that is impossible. It may block.</summary>
    /// <param name="parent">Where the directory goes; null for the system's temporary directory.</param>
    /// <param name="logger">Hears why an index is in memory.</param>
    public static IOrderedIndex Open(string? parent = null, ILogger? logger = null)
    {
        if (!RocksIndex.IsAvailable(logger)) return new MemoryIndex();
        parent = Path.GetFullPath(parent ?? Path.GetTempPath());
        var path = Path.Combine(parent, Prefix + Path.GetRandomFileName());
        Claim? claim = null;
        try
        {
            DurableFiles.CreateDirectory(path, isPrivate: true);
            claim = new Claim(path, FileMode.CreateNew);
            foreach (var other in new DirectoryInfo(parent).GetDirectories(Prefix + "*")) DeleteIfAbandoned(other);
            Directory.CreateDirectory(Path.Combine(path, IndexDirectory.Name));
            return RocksIndex.Open(path, logger, claim);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            claim?.Dispose();
            logger?.ScratchIndexInMemory(exception.Message);
            return new MemoryIndex();
        }
    }

    private static void DeleteIfAbandoned(DirectoryInfo directory)
    {
        try
        {
            // An owner makes the subdirectory only when it has the lock.
            if (directory.LinkTarget is null && Directory.Exists(Path.Combine(directory.FullName, IndexDirectory.Name)) && IsOwn(directory))
                new Claim(directory.FullName, FileMode.OpenOrCreate).Dispose();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // It is in use, or another process has just deleted it.
        }
    }

    /// <summary>Another user could swap a directory for a link while it is deleted. Only root can enter another's private one.</summary>
    private static bool IsOwn(DirectoryInfo directory) => OperatingSystem.IsWindows()
        || ((directory.UnixFileMode & (UnixFileMode.GroupExecute | UnixFileMode.OtherExecute)) == 0
            && (!Environment.IsPrivilegedProcess || OwnerOf(directory) == 0));

    /// <summary>The user id in <c>struct statx</c>.</summary>
    private static int? OwnerOf(DirectoryInfo directory) =>
        Posix.StatusOf(directory.FullName, followLinks: false) is { } status ? BitConverter.ToInt32(status, 20) : null;

    /// <summary>A directory's lock, which ends with the process. Disposal deletes the directory.</summary>
    private sealed class Claim(string path, FileMode mode) : IDisposable
    {
        private readonly FileStream _lock = new(Path.Combine(path, "in-use"), mode, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);

        public void Dispose()
        {
            _lock.Dispose();
            try
            {
                Directory.Delete(path, recursive: true);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // Another process deletes it too, or the next to open an index tries again.
            }
        }
    }
}

using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage.Files;

/// <summary>
/// Makes directories and names files so that they survive a loss of power. A name is durable only after a sync of the directory that
/// has it. The public calls skip a sync that the file system or the directory's permissions do not allow. All calls block.
/// </summary>
internal static class DurableFiles
{
    private const int AccessDenied = 13;
    private const int Invalid = 22;
    private const int NotSupported = 95;

    /// <summary>Makes a directory, and those above it that are missing. One that is there stays as it is.</summary>
    /// <param name="path">The directory's path.</param>
    /// <param name="isPrivate">Whether only its owner may use it. This does not apply to those above it, nor on Windows.</param>
    /// <exception cref="IOException">It cannot be made or synced.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not make it.</exception>
    public static void CreateDirectory(string path, bool isPrivate = false)
    {
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Directory.Exists(path)) return;
        if (File.Exists(path)) throw new IOException($"'{path}' must be a directory, but a file or a broken link has that name.");
        if (Path.GetDirectoryName(path) is { } parent) CreateDirectory(parent);
        if (!isPrivate || OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
        else Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        SyncNameOf(path);
    }

    /// <summary>Syncs a closed file and gives it its final name. After a crash, that name never shows a part of the file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="newPath">Its new path, in the same directory.</param>
    /// <param name="overwrite">Whether it replaces a file that has the name.</param>
    /// <exception cref="IOException">It cannot be synced or renamed.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not change it.</exception>
    public static void Rename(string path, string newPath, bool overwrite)
    {
        WherePossible(Sync, path);
        File.Move(path, newPath, overwrite);
        SyncNameOf(Path.GetFullPath(newPath));
    }

    /// <summary>Syncs a closed file.</summary>
    internal static void Sync(string path)
    {
        // Only Windows needs the right to write for a sync. Elsewhere the umask may have withheld it.
        using var file = File.OpenHandle(path, FileMode.Open, OperatingSystem.IsWindows() ? FileAccess.Write : FileAccess.Read);
        Sync(file, path);
    }

    /// <summary>Syncs an open file. On Linux, <see cref="RandomAccess.FlushToDisk"/> of .NET 10 does not report a failed sync.</summary>
    internal static void Sync(SafeFileHandle file, string? path = null)
    {
        if (OperatingSystem.IsLinux()) Posix.SyncData(file, path);
        else RandomAccess.FlushToDisk(file);
    }

    private static void SyncNameOf(string path)
    {
        if (Path.GetDirectoryName(path) is { } directory) WherePossible(Posix.SyncDirectory, directory);
    }

    private static void WherePossible(Action<string> sync, string path)
    {
        try
        {
            sync(path);
        }
        catch (IOException exception) when (exception.HResult is AccessDenied or Invalid or NotSupported)
        {
            // The file system has no such sync, or the user may write the directory but not read it. The name is still usable.
        }
    }
}

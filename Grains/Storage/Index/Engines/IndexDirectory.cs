using OrleansKv.Storage.Files;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>The files of a <see cref="RocksIndex"/>. The directory itself is never deleted, because it may be a link or a mount.</summary>
internal sealed class IndexDirectory(string path)
{
    public const string Name = "index";

    public string FullPath => path;

    public bool HasDatabase => File.Exists(Current);

    private string Current => Path.Combine(path, "CURRENT");

    /// <summary>The size of a directory's disk, and how much of it is free; null for a network share on Windows.</summary>
    public static (long Total, long Free)? SpaceOf(string directory) => BlockingCalls.Translated<(long, long)?>(() =>
        !directory.StartsWith(@"\\", StringComparison.Ordinal) && new DriveInfo(directory) is { TotalSize: > 0 and var total } disk
            ? (total, disk.AvailableFreeSpace)
            : null);

    /// <summary>Creates the directory, and tries a write. The disk's free space would not show quotas or the reserve for root.</summary>
    /// <exception cref="StoreFullException">So many bytes do not fit.</exception>
    public void EnsureRoom(long bytes) => BlockingCalls.Translated(() =>
    {
        DurableFiles.CreateDirectory(path, isPrivate: true);
        using var file = File.Create(Path.Combine(path, "probe"), 0, FileOptions.DeleteOnClose);
        var zeros = new byte[16 << 10];
        while (file.Position < bytes) file.Write(zeros);
        return true;
    });

    /// <summary>Deletes all files. Without the first, what a crash leaves of the others counts for nothing.</summary>
    public void Empty() => BlockingCalls.Translated(() =>
    {
        if (!Directory.Exists(path) || Directory.GetFiles(path) is not { Length: > 0 } files) return false;
        File.Delete(Current);
        Posix.SyncDirectory(path);
        foreach (var file in files) File.Delete(file);
        return true;
    });
}

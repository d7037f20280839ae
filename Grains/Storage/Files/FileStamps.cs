// A stamp tells a store's own files from copies of them. It covers what no copy can set: the inode and birth time of a segment, and those
// of the lock file with its change time (ctime). A copy over the existing files keeps their inodes, and shows only in that change time.
//
// But chmod, chown and SELinux' relabelling move the change time too. So the file "stamp" records it, and has disk space reserved beyond
// its end. A copy over that file truncates it, which frees the space, and no tool reserves it again. A change of metadata leaves it.
//
// rsync skips a file that has the same size and modification time, as the lock always has. So each new segment, and thus each start, moves
// the modification time of "stamp". If that file has lost its space, it was replaced, and the store moves the lock's change time itself.
//
// Invariants:
// 1. The recorded change time counts only while the space is reserved, and the lock is the same file. Otherwise the present one counts.
// 2. Only the present change time is ever recorded. So a stamp that a copy has changed never changes back, also not after a crash.
// 3. A new segment gets the present change time, as releases without this file expect after a rollback.
// 4. The file has content only where the file system reserves space.
// 5. The file needs no sync, and any failure to write it is safe: without it, a change of metadata is taken for a copy.

namespace OrleansKv.Storage.Files;

/// <summary>Computes the stamps of a directory's files. The caller holds the directory's lock. All calls block.</summary>
internal sealed class FileStamps(string directory, bool isReadOnly)
{
    internal const string Name = "stamp";

    /// <summary>More than extended attributes can take, which count among a file's blocks too.</summary>
    private const int ReservedBytes = 128 * 1024;

    /// <summary>The lock's state is its inode and birth time, which are its identity, and then its change time.</summary>
    private const int IdentityBytes = 24, StateBytes = 40;

    /// <summary>Fields of <c>struct statx</c>.</summary>
    private static readonly Range Inode = 32..40, Blocks = 48..56, BirthTime = 80..96, ChangeTime = 96..112;

    private readonly string _path = Path.Combine(directory, Name);

    /// <summary>Never 0.</summary>
    public uint Of(string name, bool isNew)
    {
        byte[] identity = [.. StatusOf(name) is { } status ? IdentityOf(status) : [], .. LockState(isNew)];
        return Math.Max(1, Crc32C.Append(uint.MaxValue, identity));
    }

    private static byte[] IdentityOf(byte[] status) => [.. status[Inode], .. status[BirthTime]];

    /// <summary>By two seconds, because rsync compares whole ones.</summary>
    private static void Touch(string path) => File.SetLastWriteTimeUtc(path, File.GetLastWriteTimeUtc(path).AddSeconds(2));

    private byte[] LockState(bool isForNewFile)
    {
        var lockPath = Path.Combine(directory, SystemStoreDirectory.LockName);
        if (PresentState() is not { } present) return BitConverter.GetBytes(File.GetCreationTimeUtc(lockPath).Ticks);
        try
        {
            var (isWritten, isReserved) = (new FileInfo(_path) is { Exists: true, Length: StateBytes }, IsReserved());
            if (isWritten && isReserved && File.ReadAllBytes(_path) is var recorded
                && recorded.AsSpan().StartsWith(present.AsSpan(0, isForNewFile ? StateBytes : IdentityBytes)))
            {
                if (isForNewFile) Touch(_path);
                return recorded;
            }

            if (isReadOnly) return present;
            if (isWritten && !isReserved) Touch(lockPath);
            Record(present = PresentState() ?? present);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Invariant 5. A store must open on a full disk.
        }

        return present;
    }

    private byte[]? PresentState() =>
        StatusOf(SystemStoreDirectory.LockName) is { } status ? [.. IdentityOf(status), .. status[ChangeTime]] : null;

    private bool IsReserved() => StatusOf(Name) is { } status && BitConverter.ToInt64(status.AsSpan(Blocks)) * 512 >= ReservedBytes;

    private void Record(byte[] state)
    {
        // It may belong to another user, or share its inode with a backup.
        File.Delete(_path);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = ReservedBytes };
        using var file = new FileStream(_path, options.ForOwnerOnly());
        if (IsReserved()) file.Write(state);
    }

    private byte[]? StatusOf(string name) => Posix.StatusOf(Path.Combine(directory, name), followLinks: true);
}

using System.Buffers.Binary;

namespace OrleansKv.Storage.Files;

/// <summary>
/// Knows which files a store has open, and checks that their paths still lead to them. Unix goes on writing and syncing an open file
/// that was deleted or replaced, and a restart would not find those writes. Safe for concurrent use. All calls block.
/// </summary>
internal sealed class HeldFiles(string directory)
{
    /// <summary>A store with more files spreads them over several checks, so that no batch waits long.</summary>
    internal const int FilesPerCheck = 256;

    private readonly byte[] _directory = Posix.TextOf(directory);
    private readonly Dictionary<string, Held> _files = [];
    private readonly Queue<string> _due = [];
    private readonly Lock _lock = new();
    private (Identity Identity, UInt128 ChangedAt) _seen;
    private string _newest = "";
    private bool _isRoundDue;

    /// <summary>Notes a file that is open. As long as it is, no other file gets its inode.</summary>
    public void Add(string name)
    {
        var path = Posix.TextOf(Path.Combine(directory, name));
        var held = new Held(path, IdentityOf(name, path) ?? throw Lost(name));
        lock (_lock) _files[_newest = name] = held;
    }

    /// <summary>Goes before the store itself deletes, renames or replaces a file. It must not do that in another directory.</summary>
    public void Release(string name)
    {
        lock (_lock)
        {
            Check(SystemStoreDirectory.LockName);
            _files.Remove(name);
        }
    }

    /// <summary>Looks at the lock and the newest file, and at the others if the directory has changed.</summary>
    /// <param name="all">Looks at the others in any case: two changes in one tick of the file system's clock leave the same time.</param>
    /// <exception cref="IOException">A path leads to no file, or to another one.</exception>
    public void Check(bool all)
    {
        lock (_lock)
        {
            Span<byte> status = stackalloc byte[Posix.StatusBytes];
            var now = Posix.TryGetStatus(_directory, Posix.Inode | Posix.ChangeTime, status)
                ? (Identity.Of(status), BinaryPrimitives.ReadUInt128LittleEndian(status[96..]))
                : default;
            (_isRoundDue, _seen) = (_isRoundDue || all || now != _seen, now);
            if (_isRoundDue && _due.Count == 0)
            {
                foreach (var name in _files.Keys) _due.Enqueue(name);
                _isRoundDue = false;
            }

            Check(SystemStoreDirectory.LockName);
            Check(_newest);
            // A lost file stays in the queue, so that the next caller finds it too.
            for (var i = 0; i < FilesPerCheck && _due.TryPeek(out var name); i++, _due.Dequeue()) Check(name);
        }
    }

    private void Check(string name)
    {
        if (_files.TryGetValue(name, out var held) && IdentityOf(name, held.Path) != held.Identity) throw Lost(name);
    }

    private IOException Lost(string name) => new(
        $"{Path.Combine(directory, name)} is no longer the file that the node has open, so a restart would not find what it writes. "
        + "The file or its directory was deleted, moved, replaced or mounted over. Put the original back if you have it.");

    private Identity? IdentityOf(string name, byte[] path)
    {
        // Asking for a file's times would make Linux update them with each later write.
        Span<byte> status = stackalloc byte[Posix.StatusBytes];
        if (Posix.TryGetStatus(path, Posix.Inode, status)) return Identity.Of(status);
        var file = new FileInfo(Path.Combine(directory, name));
        return file.Exists ? new Identity(0, OperatingSystem.IsMacOS() ? file.CreationTimeUtc.Ticks : 0) : null;
    }

    private readonly record struct Held(byte[] Path, Identity Identity);

    private readonly record struct Identity(long Device, long Inode)
    {
        public static Identity Of(ReadOnlySpan<byte> status) =>
            new(BitConverter.ToInt64(status[136..]), BitConverter.ToInt64(status[32..]));
    }
}

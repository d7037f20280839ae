using System.Security.Cryptography;
using System.Text;
using Microsoft.Win32.SafeHandles;
using OrleansKv.Storage.Files;
using OrleansKv.Storage.Log;

namespace OrleansKv.Services.Backup;

/// <summary>
/// Copies a node's log store while the node writes. What the copy has is what the store had at one moment, as if the machine had crashed
/// then: closed files, which nobody changes any more, and the segment that is being written, up to that moment. The index is
/// left out, since it is derived from them. The calls block.
/// </summary>
/// <param name="source">The node's directory.</param>
/// <param name="target">A directory of its own for the copy; it is made, for its owner alone, when it is not there.</param>
internal sealed class StoreCopy(string source, string target)
{
    private const int PieceBytes = 1024 * 1024;
    private const int TailBytes = 64;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly HashSet<string> _copied = [];
    private string? _newest;
    private long _writtenBytes;

    /// <summary>The name of the copy's directory.</summary>
    public string Name => Path.GetFileName(target);

    /// <summary>How many files the copy has.</summary>
    public int Files => FilesIn(target);

    /// <summary>The bytes of the copy's files, without the space that is reserved in the segment that was being written.</summary>
    public long Bytes =>
        _writtenBytes + List(target).Where(name => name != _newest).Sum(name => new FileInfo(Path.Combine(target, name)).Length);

    /// <summary>True for a directory with a log store.</summary>
    public static bool IsStore(string directory) => Directory.Exists(directory) && List(directory).Count > 0;

    /// <summary>How many files of a log store are in a directory; 0 when there is no such directory.</summary>
    /// <remarks>Backups of releases before 0.3.0 have index snapshots, and their manifests count them.</remarks>
    public static int FilesIn(string directory) =>
        Directory.Exists(directory) ? NamesIn(directory).Count(static name => IsSegment(name) || IndexUpkeep.IsSnapshot(name)) : 0;

    /// <summary>The name of the node whose store is in a directory; null when no segment says it.</summary>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public static string? NodeOf(string directory)
    {
        var bytes = new byte[SegmentHeader.Bytes];
        foreach (var name in Enumerable.Reverse(List(directory)))
        {
            using var file = OpenToRead(Path.Combine(directory, name));
            var read = RandomAccess.Read(file, bytes, 0);
            if (SegmentHeader.Read(bytes.AsSpan(0, read), out _) is { Node.Length: > 0 } header) return header.Node;
        }

        return null;
    }

    /// <summary>
    /// Takes the closed files that the copy lacks: by a hard link, which takes no time and no space, or by a copy where the file system has
    /// none. Returns the segment that is being written.
    /// </summary>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public string TakeClosed()
    {
        DurableFiles.CreateDirectory(target, isPrivate: true);
        if (_newest is not null) File.Delete(Path.Combine(target, _newest));
        while (true)
        {
            var names = List(source);
            var newest = names.LastOrDefault() ?? throw new FileNotFoundException($"There is no log store in {source} any more.");
            foreach (var gone in List(target).Except(names)) File.Delete(Path.Combine(target, gone));
            // What compaction has removed meanwhile is in later segments by now: the set as it was is not to be had any more, and the next
            // one is looked at.
            if (names.Except(List(target)).Where(name => name != newest).ToList().TrueForAll(TryTake)) return newest;
        }
    }

    /// <summary>Takes all that the copy lacks, up to a moment during the call. Another call brings the copy up to a later one.</summary>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public void TakeAll()
    {
        do _newest = TakeClosed();
        while (!TryTakeWritten(_newest));
        // If the backup is copied over the node's files, the node notices it by these.
        foreach (var name in (string[])[SystemStoreDirectory.LockName, FileStamps.Name])
        {
            File.WriteAllBytes(Path.Combine(target, name), []);
            AddCopied(name);
        }
    }

    /// <summary>Makes the copy durable.</summary>
    /// <exception cref="IOException">It failed.</exception>
    public void Sync()
    {
        foreach (var name in _copied.Intersect(List(target))) DurableFiles.Sync(Path.Combine(target, name));
        Posix.SyncDirectory(target);
    }

    /// <summary>
    /// Where the data of a copy's newest segment ends, with a hash of its last bytes. The checksums of records do not reveal a lost end:
    /// it looks like a write that was under way during the backup.
    /// </summary>
    internal static string TailOf(string directory)
    {
        using var file = OpenToRead(Path.Combine(directory, List(directory)[^1]));
        var end = EndOfData(file, RandomAccess.GetLength(file), new byte[PieceBytes]);
        var tail = new byte[Math.Min(end, TailBytes)];
        var read = RandomAccess.Read(file, tail, end - tail.Length);
        return $"{end}:{Convert.ToHexStringLower(SHA256.HashData(tail.AsSpan(0, read)))}";
    }

    /// <summary>
    /// Whether a store has a catalog record of a cluster. A running node holds its index, and building another takes minutes. So this
    /// searches the log for the way in which each such record begins, and stops at the first. It works inward from both ends: a
    /// cluster writes such records when it is founded, and with each later change.
    /// </summary>
    /// <param name="directory">The store.</param>
    /// <param name="cluster">The cluster's identity, or null for any.</param>
    internal static bool HasCatalogOf(string directory, string? cluster)
    {
        var owner = cluster is null ? "" : $"\"Cluster\":\"{cluster}";
        var (mark, buffer) = (Encoding.UTF8.GetBytes($"{owner}\",\"After\":"), new byte[PieceBytes]);
        var searched = new HashSet<string>();
        while ((searched.Count % 2 == 0 ? List(directory).FindLast(searched.Add) : List(directory).Find(searched.Add)) is { } name)
        {
            try
            {
                using var file = OpenToRead(Path.Combine(directory, name));
                for (var at = 0L; RandomAccess.Read(file, buffer, at) is var read && read >= mark.Length; at += read - mark.Length + 1)
                    if (buffer.AsSpan(0, read).IndexOf(mark) >= 0) return true;
            }
            catch (FileNotFoundException)
            {
                // Compaction has moved its records to a later segment.
            }
        }

        return false;
    }

    private static List<string> List(string directory) => [.. NamesIn(directory).Where(IsSegment).Order(StringComparer.Ordinal)];

    private static IEnumerable<string> NamesIn(string directory) =>
        Directory.EnumerateFiles(directory).Select(Path.GetFileName).OfType<string>();

    private static bool IsSegment(string name) => Segment.NumberOf(name) is not null;

    private static SafeFileHandle OpenToRead(string path) =>
        File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>A hard link shares its mode with the node's file, so only the directory protects it. A copy is made private too.</summary>
    private void AddCopied(string name)
    {
        _copied.Add(name);
        // The directory is not private on a file system without modes, which would refuse the change.
        if (!OperatingSystem.IsWindows() && File.GetUnixFileMode(target) == (OwnerOnly | UnixFileMode.UserExecute))
            File.SetUnixFileMode(Path.Combine(target, name), OwnerOnly);
    }

    /// <summary>False when the file is gone.</summary>
    private bool TryTake(string name)
    {
        var (from, to) = (Path.Combine(source, name), Path.Combine(target, name));
        if (!OperatingSystem.IsWindows() && Posix.TryLink(from, to)) return true;
        try
        {
            File.Copy(from, to);
            AddCopied(name);
            return true;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }

    /// <summary>
    /// Copies the segment that is being written, up to the last byte that is there when the call begins. Batches are written one after the
    /// other: once that byte is found all earlier ones are whole, and are read only then. False when there is a later segment by the end,
    /// so that this one may have been cut to its length.
    /// </summary>
    private bool TryTakeWritten(string name)
    {
        using (var from = OpenToRead(Path.Combine(source, name)))
        using (var to = File.OpenHandle(Path.Combine(target, name), FileMode.CreateNew, FileAccess.Write))
        {
            var buffer = new byte[PieceBytes];
            var length = RandomAccess.GetLength(from);
            var end = EndOfData(from, length, buffer);
            for (var at = 0L; at < end;)
            {
                var read = RandomAccess.Read(from, buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - at)), at);
                if (read == 0) break;
                RandomAccess.Write(to, buffer.AsSpan(0, read), at);
                at += read;
            }

            RandomAccess.SetLength(to, length);
            _writtenBytes = end;
        }

        AddCopied(name);
        return List(source).LastOrDefault() == name;
    }

    /// <summary>Where the zeros begin that a segment ends with: nothing was written there yet.</summary>
    private static long EndOfData(SafeFileHandle file, long length, byte[] buffer)
    {
        while (length > 0)
        {
            var start = Math.Max(0, length - buffer.Length);
            var read = RandomAccess.Read(file, buffer.AsSpan(0, (int)(length - start)), start);
            if (buffer.AsSpan(0, read).LastIndexOfAnyExcept((byte)0) is >= 0 and var last) return start + last + 1;
            length = start;
        }

        return 0;
    }
}

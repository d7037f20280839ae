using System.Runtime.InteropServices;
using OrleansKv.Commands.Data.Screen;
using OrleansKv.Storage.Files;

namespace OrleansKv.Commands;

/// <summary>
/// A path that a command writes to. As with cp, a file keeps its mode, owner and links, and a pipe or a device is written to. Unlike
/// with cp, a file stays as it was until <see cref="Commit"/>: the output goes to a temporary file first.
/// </summary>
internal sealed class OutputFile : IDisposable
{
    private readonly string _path;
    private readonly bool _isPrivate;
    private readonly PosixSignalRegistration[] _signals = [];
    private readonly Lock _committing = new();
    private string? _temporary;

    /// <param name="path">The path.</param>
    /// <param name="isPrivate">Whether a new file is for its owner alone.</param>
    /// <exception cref="IOException">It cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not write it.</exception>
    public OutputFile(string path, bool isPrivate = false)
    {
        (_path, _isPrivate) = (Path.GetFullPath(path), isPrivate);
        if (Directory.Exists(_path)) throw new IOException($"{_path} is a directory. Name a file.");
        // Opened anew, standard output would lose its position: the shell may append to a file.
        var existing = _path is "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1" ? DataConsole.OfProcess().Output
            : _path is "/dev/stderr" ? Console.OpenStandardError() : OpenExisting();
        if (existing is not null && !(existing.CanSeek && IsRegular))
        {
            Stream = existing;
            return;
        }

        existing?.Dispose();
        HasOldFile = existing is not null;
        var temporary = CreateTemporary(HasOldFile);
        (Stream, _temporary) = (temporary, temporary.Name);
        PosixSignal[] ends = [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP];
        _signals = [.. ends.Select(signal => PosixSignalRegistration.Create(signal, _ => DeleteTemporary()))];
    }

    /// <summary>Takes the output. It has no buffer.</summary>
    public Stream Stream { get; }

    /// <summary>Whether <see cref="Commit"/> would replace the content of a file.</summary>
    public bool HasOldFile { get; }

    private bool IsRegular => FileStatus.Of(_path, followLinks: true)?.IsRegular ?? !_path.StartsWith("/dev/", StringComparison.Ordinal);

    /// <summary>Puts the output in its place: by an atomic rename if that changes nothing but the content, or else by a copy.</summary>
    public void Commit()
    {
        Stream.Dispose();
        lock (_committing)
        {
            if (_temporary is not { } temporary) return;
            if (File.Exists(_path))
            {
                if (!OperatingSystem.IsLinux() || !CanReplace(temporary))
                {
                    CopyFrom(temporary);
                    return;
                }

                File.SetUnixFileMode(temporary, File.GetUnixFileMode(_path));
            }

            DurableFiles.Rename(temporary, _path, overwrite: true);
        }
    }

    public void Dispose()
    {
        Stream.Dispose();
        DeleteTemporary();
        foreach (var signal in _signals) signal.Dispose();
    }

    private bool CanReplace(string temporary) =>
        Path.GetDirectoryName(temporary) == Path.GetDirectoryName(_path)
        && FileStatus.Of(_path, followLinks: false) is { AttributeBytes: <= 0 } old
        && old == FileStatus.Of(temporary, followLinks: false);

    private void CopyFrom(string temporary)
    {
        DurableFiles.Sync(temporary);
        using var source = File.OpenRead(temporary);
        using var target = Open(_path, FileMode.OpenOrCreate, _isPrivate);
        var oldLength = source.Position = target.Position = target.Length;
        try
        {
            // The file grows first, so that a full disk shows before any old byte is overwritten.
            source.CopyTo(target);
        }
        catch (IOException)
        {
            target.SetLength(oldLength);
            throw;
        }

        try
        {
            source.Position = target.Position = 0;
            source.CopyTo(target);
            target.SetLength(source.Length);
            DurableFiles.Sync(target.SafeFileHandle, _path);
        }
        catch (IOException exception)
        {
            _temporary = null;
            throw new IOException($"{exception.Message}. The whole output is in {temporary}.", exception);
        }
    }

    private FileStream? OpenExisting()
    {
        try
        {
            return Open(_path, FileMode.Open, isPrivate: false);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private FileStream CreateTemporary(bool exists)
    {
        var name = $".kv-{Guid.NewGuid():N}.part";
        try
        {
            return Open(Path.Combine(Path.GetDirectoryName(_path)!, name), FileMode.CreateNew, _isPrivate || exists);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A file may be writable in a directory that is not.
            if (exists) return Open(Path.Combine(Path.GetTempPath(), name), FileMode.CreateNew, isPrivate: true);
            throw new IOException(exception.Message.Replace(name, Path.GetFileName(_path), StringComparison.Ordinal), exception);
        }
    }

    private void DeleteTemporary()
    {
        lock (_committing)
        {
            if (_temporary is not null) File.Delete(_temporary);
        }
    }

    private static FileStream Open(string path, FileMode mode, bool isPrivate)
    {
        const FileShare Share = FileShare.ReadWrite | FileShare.Delete;
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.Write, Share = Share, BufferSize = 0 };
        return new FileStream(path, isPrivate ? options.ForOwnerOnly() : options);
    }
}

/// <summary>What Linux knows of a file, and .NET does not tell.</summary>
internal sealed record FileStatus(bool IsRegular, uint Links, uint Owner, uint Group, ulong Mount, nint AttributeBytes)
{
    private const int TypeBits = 0xF000;
    private const int Regular = 0x8000;

    /// <summary>Null if there is no such file, or the system does not tell.</summary>
    public static FileStatus? Of(string path, bool followLinks)
    {
        if (Posix.StatusOf(path, followLinks) is not { } status) return null;
        var name = Posix.TextOf(path);
        return new FileStatus(
            (BitConverter.ToUInt16(status, 28) & TypeBits) == Regular, BitConverter.ToUInt32(status, 16), BitConverter.ToUInt32(status, 20),
            BitConverter.ToUInt32(status, 24), BitConverter.ToUInt64(status, 144), ListAttributes(name, 0, 0));
    }

    [DllImport("libc", EntryPoint = "listxattr")]
    private static extern nint ListAttributes(byte[] path, nint list, nuint size);
}

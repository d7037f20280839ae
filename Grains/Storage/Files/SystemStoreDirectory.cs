using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage.Files;

/// <summary>A directory of the operating system, made when it is not there. Only the owner can read what it makes.</summary>
internal sealed class SystemStoreDirectory : IStoreDirectory
{
    internal const string LockName = "lock";

    /// <summary>COR_E_IO: an exception that no error number was given to.</summary>
    private const int GenericError = unchecked((int)0x80131620);

    private readonly string _path;
    private readonly FileAccess _access;

    /// <summary>The files that were opened since the lock was taken.</summary>
    private volatile HeldFiles? _held;

    /// <summary>The name under which the latest file was made.</summary>
    private volatile string? _created;

    /// <summary>Names a directory; nothing is touched yet.</summary>
    /// <param name="path">The directory's path.</param>
    /// <param name="isReadOnly">Whether files are opened for reading alone, as those of a backup may have to be.</param>
    public SystemStoreDirectory(string path, bool isReadOnly = false) =>
        (_path, _access) = (Path.GetFullPath(path), isReadOnly ? FileAccess.Read : FileAccess.ReadWrite);

    /// <inheritdoc/>
    public string Name => _path;

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<string>> ListAsync() => await BlockingCalls.RunAsync<IReadOnlyList<string>>(() =>
        [.. Directory.EnumerateFiles(_path).Select(Path.GetFileName).OfType<string>().Order(StringComparer.Ordinal)]);

    /// <inheritdoc/>
    public async ValueTask<IStoreFile> OpenAsync(string name) => await BlockingCalls.RunAsync(() =>
    {
        var file = new SystemStoreFile(File.OpenHandle(PathOf(name), FileMode.Open, _access, FileShare.Read | FileShare.Delete));
        _held?.Add(name);
        return file;
    });

    /// <inheritdoc/>
    public async ValueTask<IStoreFile> CreateAsync(string name, long length) => await BlockingCalls.RunAsync(() =>
    {
        _held?.Release(name);
        _created = name;
        var handle = Preallocate(PathOf(name), length);
        try
        {
            RandomAccess.SetLength(handle, length);
            return new SystemStoreFile(handle, OpenWriteThrough(PathOf(name)));
        }
        catch
        {
            handle.Dispose();
            File.Delete(PathOf(name));
            throw;
        }
    });

    /// <inheritdoc/>
    public async ValueTask RenameAsync(string name, string newName) => await BlockingCalls.RunAsync(() =>
    {
        _held?.Release(name);
        _held?.Release(newName);
        File.Move(PathOf(name), PathOf(newName), overwrite: true);
        _held?.Add(newName);
    });

    /// <inheritdoc/>
    public async ValueTask<uint> GetStampAsync(string name) => await BlockingCalls.RunAsync(
        () => new FileStamps(_path, isReadOnly: _access == FileAccess.Read).Of(name, isNew: name == _created));

    /// <inheritdoc/>
    public async ValueTask DeleteAsync(string name) => await BlockingCalls.RunAsync(() =>
    {
        _held?.Release(name);
        File.Delete(PathOf(name));
    });

    /// <inheritdoc/>
    public async ValueTask SyncAsync() => await BlockingCalls.RunAsync(() => Posix.SyncDirectory(_path));

    /// <inheritdoc/>
    public async ValueTask<IAsyncDisposable> LockAsync() => await BlockingCalls.RunAsync<IAsyncDisposable>(() =>
    {
        DurableFiles.CreateDirectory(_path, isPrivate: true);
        try
        {
            var file = OpenPrivate(PathOf(LockName), FileShare.None);
            _held = new HeldFiles(_path);
            _held.Add(LockName);
            return file;
        }
        catch (IOException exception) when (IsTaken(exception))
        {
            throw new StoreUnusableException(
                $"The store in {_path} is in use by another process: stop that one, or give this node a directory of its own.", exception);
        }
    });

    /// <inheritdoc/>
    public ValueTask RunAsync(Func<ValueTask> work) => new(DiskThread.RunAsync(work));

    async ValueTask<IOrderedIndex> IStoreDirectory.OpenIndexAsync(ILogger logger) => await BlockingCalls.RunAsync(() =>
        _access == FileAccess.Read ? ScratchIndex.Open(logger: logger)
        : RocksIndex.IsAvailable(logger) ? RocksIndex.Open(_path, logger)
        : (IOrderedIndex)new MemoryIndex());

    async ValueTask<(long Total, long Free)?> IStoreDirectory.GetSpaceAsync() =>
        await BlockingCalls.RunAsync(() => IndexDirectory.SpaceOf(_path));

    async ValueTask IStoreDirectory.CheckFilesAsync(bool all) =>
        await BlockingCalls.RunAsync((Held: _held, All: all), static check => check.Held?.Check(check.All));

    /// <summary>A file that exists keeps its mode.</summary>
    private static FileStream OpenPrivate(string path, FileShare share)
    {
        var options = new FileStreamOptions { Mode = FileMode.OpenOrCreate, Access = FileAccess.ReadWrite, Share = share, BufferSize = 0 };
        return new FileStream(path, options.ForOwnerOnly());
    }

    private static SafeFileHandle Preallocate(string path, long length)
    {
        // File.OpenHandle cannot set a new file's mode.
        OpenPrivate(path, FileShare.ReadWrite | FileShare.Delete).Dispose();
        try
        {
            return File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.Read | FileShare.Delete, FileOptions.None, preallocationSize: length);
        }
        catch (IOException exception) when (exception.GetType() == typeof(IOException) && exception.HResult == GenericError)
        {
            // .NET says that there is no room to preallocate in words alone, where every other failure has the system's error number.
            throw new StoreFullException($"No space is left on the disk: {exception.Message}", exception);
        }
    }

    /// <summary>Elsewhere than on Linux, file systems do not keep what is only reserved apart, or keep it so whatever is written.</summary>
    private static SafeFileHandle? OpenWriteThrough(string path) => OperatingSystem.IsLinux()
        ? File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete, FileOptions.WriteThrough)
        : null;

    /// <summary>EWOULDBLOCK: 11 on Linux, 35 on macOS; a sharing or lock violation on Windows.</summary>
    private static bool IsTaken(IOException exception) =>
        (exception.HResult & 0xFFFF) is var error && (OperatingSystem.IsWindows() ? error is 32 or 33 : error == (OperatingSystem.IsLinux() ? 11 : 35));

    private string PathOf(string name) => Path.Combine(_path, name);
}

/// <summary>A file of the operating system.</summary>
/// <param name="handle">The open file.</param>
/// <param name="writeThrough">The same file, opened once more for writes that are durable when they return; null if it is not to be prepared.</param>
internal sealed class SystemStoreFile(SafeFileHandle handle, SafeFileHandle? writeThrough = null) : IStoreFile
{
    private const int GatheredBytes = 256 * 1024;

    private static readonly byte[] Zeros = new byte[256 * 1024];

    [ThreadStatic]
    private static byte[]? _gathered;

    /// <summary>The first bytes of the last write.</summary>
    private readonly byte[] _mark = new byte[16];
    private long? _markOffset;

    public long Length => RandomAccess.GetLength(handle);

    /// <summary>To have another thread read costs more than the read itself where the system has the data in memory.</summary>
    public bool TryRead(Memory<byte> buffer, long offset) =>
        MemoryMarshal.TryGetArray<byte>(buffer, out var array) && Posix.ReadCached(handle, array, offset) == buffer.Length;

    public async ValueTask<int> ReadAsync(Memory<byte> buffer, long offset) => await BlockingCalls.RunAsync(() =>
    {
        var read = 0;
        while (read < buffer.Length && RandomAccess.Read(handle, buffer.Span[read..], offset + read) is > 0 and var count) read += count;
        return read;
    });

    async ValueTask<int> IStoreFile.ReadUncachedAsync(Memory<byte> buffer, long offset) =>
        await BlockingCalls.RunAsync(() => DirectReads.TryRead(handle, buffer.Span, offset)) ?? await ReadAsync(buffer, offset);

    public async ValueTask WriteAsync(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long offset) =>
        await BlockingCalls.RunAsync((File: this, buffers, offset), static write => write.File.WriteMarked(write.buffers, write.offset));

    private void WriteMarked(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long offset)
    {
        CheckMark();
        _markOffset = null;
        Write(buffers, offset);
        if (buffers is not [var first, ..] || first.Length < _mark.Length) return;
        first[.._mark.Length].CopyTo(_mark);
        _markOffset = offset;
    }

    /// <summary>A copy over the file keeps its inode. A restart would stop at the copy's end, and miss what is appended later.</summary>
    private void CheckMark()
    {
        Span<byte> found = stackalloc byte[_mark.Length];
        if (_markOffset is { } offset && !found[..RandomAccess.Read(handle, found, offset)].SequenceEqual(_mark))
            throw new IOException("The newest segment no longer has the node's last write: it was cut or overwritten.");
    }

    /// <summary>Most batches are many small records: to copy them takes less than to pin each and have the system gather them.</summary>
    private void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long offset)
    {
        if (buffers is [var only])
        {
            RandomAccess.Write(handle, only.Span, offset);
            return;
        }

        if (buffers.Sum(static buffer => (long)buffer.Length) > GatheredBytes)
        {
            RandomAccess.Write(handle, buffers, offset);
            return;
        }

        var gathered = _gathered ??= new byte[GatheredBytes];
        var at = 0;
        foreach (var buffer in buffers)
        {
            buffer.Span.CopyTo(gathered.AsSpan(at));
            at += buffer.Length;
        }

        RandomAccess.Write(handle, gathered.AsSpan(0, at), offset);
    }

    public async ValueTask SyncAsync() => await BlockingCalls.RunAsync(handle, static file => DurableFiles.Sync(file));

    /// <summary>
    /// Space that was only reserved counts as unwritten, and each sync of data there has to note in the file system that it no
    /// longer is. Zeros take that out of the way of the batches: their syncs then take about half the time.
    /// </summary>
    public async ValueTask PrepareAsync(long offset, int length)
    {
        if (writeThrough is not { IsClosed: false }) return;
        await BlockingCalls.RunAsideAsync(() =>
        {
            for (var end = offset + length; offset < end; offset += Zeros.Length)
                RandomAccess.Write(writeThrough, Zeros.AsSpan(0, (int)Math.Min(Zeros.Length, end - offset)), offset);
            return length;
        });
    }

    public async ValueTask TruncateAsync(long length) => await BlockingCalls.RunAsync(() =>
    {
        // The segment is finished. From now on it takes one of the process's handles, not two.
        writeThrough?.Dispose();
        _markOffset = null;
        RandomAccess.SetLength(handle, length);
    });

    public async ValueTask ClearAsync(long offset) => await BlockingCalls.RunAsync(() =>
    {
        var length = RandomAccess.GetLength(handle);
        _markOffset = null;
        RandomAccess.SetLength(handle, offset);
        RandomAccess.SetLength(handle, length);
    });

    public ValueTask DisposeAsync()
    {
        handle.Dispose();
        writeThrough?.Dispose();
        return ValueTask.CompletedTask;
    }
}

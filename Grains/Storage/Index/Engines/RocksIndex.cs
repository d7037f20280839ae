using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using OrleansKv.Storage.Files;
using static OrleansKv.Storage.Index.Engines.RocksApi;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>
/// An index in RocksDB, without its write-ahead log. The first write creates the database. On a full disk it is opened read-only, until
/// a write finds room. Disposal drops what was not flushed.
/// </summary>
internal sealed partial class RocksIndex : IOrderedIndex
{
    private const int RoomToOpen = 128 << 10;
    private const int RowsPerTrim = 1 << 18;

    private static int _hasWarned;

    private readonly RocksLibrary _library = RocksLibrary.Shared;
    private readonly IndexDirectory _directory;
    private readonly IDisposable? _owned;

    /// <summary>Held to open, replace or close the database. Taken before <see cref="_calls"/>.</summary>
    private readonly Lock _life = new();

    /// <summary>Native calls share it, and closing takes it alone. It is never disposed of, because late calls still enter it.</summary>
    private readonly ReaderWriterLockSlim _calls = new();
    private readonly HashSet<Cursor> _cursors = [];
    private nint _writable, _readOnly;
    private long _writeBufferBytes, _untrimmedRows;
    private volatile bool _isDisposed;

    private RocksIndex(string path, IDisposable? owned) => (_directory, _owned) = (new(path), owned);

    /// <summary>0 while there is no database.</summary>
    private nint Db => Volatile.Read(ref _writable) is not 0 and var db ? db : _readOnly;

    /// <summary>Whether the native library loads. A process warns once that it does not.</summary>
    public static bool IsAvailable(ILogger? logger)
    {
        if (RocksLibrary.Failure is not { } reason) return true;
        if (logger is not null && Interlocked.Exchange(ref _hasWarned, 1) == 0) logger.RocksDbNotLoaded(reason);
        return false;
    }

    /// <summary>Opens an index; an empty one if it is missing or unreadable.</summary>
    /// <param name="parent">The directory that has the index as a subdirectory. The caller has sole use of it.</param>
    /// <param name="logger">Hears of damage.</param>
    /// <param name="owned">Is disposed of after the index.</param>
    public static RocksIndex Open(string parent, ILogger? logger = null, IDisposable? owned = null)
    {
        var index = new RocksIndex(Path.Combine(parent, IndexDirectory.Name), owned);
        try
        {
            if (index._directory.HasDatabase) index.OpenExisting();
        }
        catch (IOException exception) when (!IsPassing(exception.Message))
        {
            logger?.IndexFilesDiscarded(index._directory.FullPath, exception.Message);
            index._directory.Empty();
        }

        return index;
    }

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        using var call = Enter();
        var value = Read(key, _library.Read, out var error);
        ThrowIfFailed(error);
        return value;
    }

    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value)
    {
        value = null;
        if (!_calls.TryEnterReadLock(0)) return false;
        using var call = Entered();
        value = Read(key, _library.CachedRead, out var error);
        if (error != 0) rocksdb_free(error);
        return error == 0;
    }

    public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false)
    {
        using var call = Enter();
        var cursor = new Cursor(this, Db, from.ToArray(), end.ToArray(), isReverse);
        lock (_cursors) _cursors.Add(cursor);
        return cursor;
    }

    public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows)
    {
        MakeWritable();
        var batch = rocksdb_writebatch_create();
        try
        {
            foreach (var (key, value) in rows)
            {
                if (value is null) rocksdb_writebatch_delete(batch, key, key.Length);
                else rocksdb_writebatch_put(batch, key, key.Length, value, value.Length);
            }

            for (var stall = new WriteStall(); !TryWrite(batch, ref stall);) Pause();
        }
        finally
        {
            rocksdb_writebatch_destroy(batch);
        }

        if ((_untrimmedRows += rows.Length) < RowsPerTrim) return;
        _untrimmedRows = 0;
        RocksLibrary.Trim();
    }

    public void Flush()
    {
        using var call = Enter();
        if (_writable != 0) Flush(_library.Flush);
    }

    public void Clear()
    {
        lock (_life)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            Close();
            _directory.Empty();
        }
    }

    /// <summary>Never on the caller's thread: the disk thread starts work here that it must not wait for.</summary>
    public ValueTask<T> RunAsync<T>(Func<T> work) => new(BlockingCalls.RunAsideAsync(work));

    public void Dispose()
    {
        lock (_life)
        {
            if (_isDisposed) return;
            _isDisposed = true;
            Close();
            _owned?.Dispose();
        }
    }

    [SuppressMessage("ApiDesign", "RS0030:Do not use banned APIs", Justification = "The simulator uses the index in memory.")]
    private static void Pause() => Thread.Sleep(WriteStall.PauseMilliseconds);

    private void OpenExisting()
    {
        try
        {
            MakeWritable();
        }
        catch (StoreFullException)
        {
            _readOnly = _library.Open(_directory.FullPath, RocksLibrary.WriteBufferFor(0), isReadOnly: true);
        }
    }

    private void MakeWritable()
    {
        lock (_life)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_writable == 0)
            {
                if (!_directory.HasDatabase) _directory.Empty();
                _directory.EnsureRoom(RoomToOpen);
                _writeBufferBytes = RocksLibrary.WriteBufferFor(IndexDirectory.SpaceOf(_directory.FullPath)?.Total ?? long.MaxValue);
                var db = _library.Open(_directory.FullPath, _writeBufferBytes, isReadOnly: false);
                if (_readOnly != 0 && rocksdb_get_latest_sequence_number(db) != rocksdb_get_latest_sequence_number(_readOnly))
                {
                    // Somebody who makes room may well delete the index.
                    _library.Close(ref db);
                    throw new IOException("Its files were changed while the disk was full.");
                }

                Volatile.Write(ref _writable, db);
            }

            if (_readOnly == 0) return;
            _calls.EnterWriteLock();
            try
            {
                if (!_cursors.Any(cursor => cursor.Db == _readOnly)) _library.Close(ref _readOnly);
            }
            finally
            {
                _calls.ExitWriteLock();
            }
        }
    }

    private byte[]? Read(ReadOnlySpan<byte> key, nint options, out nint error)
    {
        error = 0;
        var slice = Db == 0 ? 0 : rocksdb_get_pinned(Db, options, in MemoryMarshal.GetReference(key), key.Length, ref error);
        if (slice == 0) return null;
        try
        {
            var start = rocksdb_pinnableslice_value(slice, out var length);
            var value = new byte[length];
            Marshal.Copy(start, value, 0, value.Length);
            return value;
        }
        finally
        {
            rocksdb_pinnableslice_destroy(slice);
        }
    }

    /// <summary>False during a write stall. RocksDB's own wait would last as long as a full disk.</summary>
    private bool TryWrite(nint batch, ref WriteStall stall)
    {
        using var call = Enter();
        if (_writable == 0) throw new IOException("The index was cleared during a write.");
        if (Property("rocksdb.cur-size-active-mem-table\0"u8) > _library.WriteBufferShare && !stall.HasBegun)
            Flush(_library.BackgroundFlush);
        nint error = 0;
        rocksdb_write(_writable, _library.Write, batch, ref error);
        if (error == 0) return true;
        var failure = WriteFailureOf(error);
        if (!failure.Message.EndsWith("Write stall", StringComparison.Ordinal)) throw failure;
        // Any other error of a compaction would have failed the write.
        if (stall.MeansFullDisk(Property("rocksdb.background-errors\0"u8)))
            throw new StoreFullException("No space is left on the disk to compact the index.");
        // After some such errors RocksDB tries nothing more until there is room, and so counts none.
        if (stall.IsLong) _directory.EnsureRoom(_writeBufferBytes);
        return false;
    }

    private void Flush(nint options)
    {
        nint error = 0;
        rocksdb_flush(_writable, options, ref error);
        if (error != 0) throw WriteFailureOf(error);
    }

    private IOException WriteFailureOf(nint error)
    {
        var failure = FailureOf(error);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        // After such an error in the background, RocksDB takes no more writes.
        if (failure is StoreUnavailableException) return new IOException(failure.Message, failure);
        if (!IsOverQuota(failure.Message)) return failure;
        // RocksDB resumes after a full disk, but not after a full quota. Reads go on until there is room for a rebuild.
        _directory.EnsureRoom(_writeBufferBytes);
        return new IOException("It stopped when the disk quota was used up.", failure);
    }

    private long Property(ReadOnlySpan<byte> name) => rocksdb_property_int(_writable, in name[0], out var value) == 0 ? value : 0;

    private void Close()
    {
        // Ends a flush that somebody waits for.
        if (_writable != 0) rocksdb_cancel_all_background_work(_writable, wait: 0);
        _calls.EnterWriteLock();
        try
        {
            foreach (var cursor in _cursors) cursor.Free();
            _cursors.Clear();
            _library.Close(ref _readOnly);
            _library.Close(ref _writable);
        }
        finally
        {
            _calls.ExitWriteLock();
        }
    }

    private Call Enter()
    {
        _calls.EnterReadLock();
        return Entered();
    }

    private Call Entered()
    {
        if (!_isDisposed) return new(_calls);
        _calls.ExitReadLock();
        throw new ObjectDisposedException(nameof(RocksIndex));
    }

    private readonly struct Call(ReaderWriterLockSlim calls) : IDisposable
    {
        public void Dispose() => calls.ExitReadLock();
    }
}

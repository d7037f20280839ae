using Microsoft.Extensions.Logging;
using OrleansKv.Storage.Index;

namespace OrleansKv.Storage.Files;

/// <summary>
/// A directory in memory that keeps what is durable apart from what is only written, loses the latter at a crash, wholly
/// or in parts, and fails when told to. Nothing in it waits unless <see cref="BeforeSync"/> does.
/// </summary>
internal sealed class FakeDirectory : IStoreDirectory
{
    private const int SectorBytes = 512;

    private readonly Lock _lock = new();
    private Dictionary<string, Content> _names = [];
    private Dictionary<string, Content> _durableNames = [];
    private bool _isLocked;
    private int _life;

    public FakeDirectory() => Index = new FakeIndex(operation => Before?.Invoke(operation, "index"));

    public string Name => "fake";

    public FakeIndex Index { get; }

    /// <summary>Called before each operation with its name and the file's; throws to make it fail.</summary>
    public Action<string, string>? Before { get; set; }

    /// <summary>Awaited by each sync of a file.</summary>
    public Func<Task>? BeforeSync { get; set; }

    /// <summary>What a preparation of a file waits for: where it begins, and its length.</summary>
    public Func<long, int, Task>? BeforePrepare { get; set; }

    /// <summary>Of a write that fails, so many bytes are written all the same.</summary>
    public int BytesOfFailingWrites { get; set; }

    public int FileSyncs { get; private set; }

    public IEnumerable<string> Names { get { lock (_lock) return [.. _names.Keys.Order(StringComparer.Ordinal)]; } }

    public byte[] this[string name]
    {
        get { lock (_lock) return [.. _names[name].Written]; }
        set { lock (_lock) _names[name] = _durableNames[name] = new Content { Written = [.. value], Durable = [.. value] }; }
    }

    /// <summary>
    /// The machine stops: open files and the lock are void. Of what was not synced, each sector and each change of a name survives only
    /// if chosen. POSIX promises no order among them. A rename counts as two changes here, so it may leave both names, or neither.
    /// </summary>
    public void Crash(Func<bool>? survives = null)
    {
        lock (_lock)
        {
            Kill(survives);
            foreach (var content in _names.Values.Concat(_durableNames.Values).Distinct().ToList()) content.Crash(survives ?? (static () => false));
            foreach (var name in _names.Keys.Union(_durableNames.Keys).ToList())
            {
                var content = _names.GetValueOrDefault(name);
                if (content == _durableNames.GetValueOrDefault(name) || survives?.Invoke() != true) continue;
                if (content is null) _durableNames.Remove(name);
                else _durableNames[name] = content;
            }

            _names = new(_durableNames);
        }
    }

    /// <summary>A process stops: all that was written is still there, but for the batches of the index that are not chosen.</summary>
    public void Kill(Func<bool>? survives = null)
    {
        lock (_lock)
        {
            Index.Crash(survives);
            _life++;
            _isLocked = false;
        }
    }

    public FakeDirectory Copy()
    {
        lock (_lock)
        {
            var copy = new FakeDirectory { Index = { Flushed = Index.Flushed } };
            foreach (var (name, content) in _names) copy[name] = content.Written;
            return copy;
        }
    }

    public void Delete(string name)
    {
        lock (_lock) { _names.Remove(name); _durableNames.Remove(name); }
    }

    public ValueTask<IReadOnlyList<string>> ListAsync()
    {
        Before?.Invoke("list", "");
        return new(Names.ToList());
    }

    public ValueTask<IStoreFile> OpenAsync(string name)
    {
        Before?.Invoke("open", name);
        lock (_lock) return new(_names.TryGetValue(name, out var content) ? new FakeFile(this, name, content) : throw new FileNotFoundException(name));
    }

    public ValueTask<IStoreFile> CreateAsync(string name, long length)
    {
        Before?.Invoke("create", name);
        lock (_lock) return new(new FakeFile(this, name, _names[name] = new Content { Written = new byte[length] }));
    }

    public ValueTask RenameAsync(string name, string newName)
    {
        Before?.Invoke("rename", name);
        lock (_lock)
        {
            _names.Remove(name, out var content);
            _names[newName] = content!;
        }

        return default;
    }

    public ValueTask DeleteAsync(string name)
    {
        Before?.Invoke("delete", name);
        lock (_lock) _names.Remove(name);
        return default;
    }

    public ValueTask RunAsync(Func<ValueTask> work) => work();

    public ValueTask SyncAsync()
    {
        Before?.Invoke("sync", "");
        lock (_lock) _durableNames = new(_names);
        return default;
    }

    public ValueTask<IAsyncDisposable> LockAsync()
    {
        lock (_lock)
        {
            if (_isLocked) throw new StoreUnusableException("in use");
            _isLocked = true;
            return new(new Unlock(this, _life));
        }
    }

    ValueTask<IOrderedIndex> IStoreDirectory.OpenIndexAsync(ILogger logger) => new(Index.Open());

    private sealed class Unlock(FakeDirectory directory, int life) : IAsyncDisposable
    {
        public ValueTask DisposeAsync()
        {
            lock (directory._lock) if (directory._life == life) directory._isLocked = false;
            return default;
        }
    }

    private sealed class Content
    {
        public byte[] Written = [];
        public byte[] Durable = [];

        /// <summary>Sectors that a failed sync did not write: they count as written, and no later sync takes them along.</summary>
        private readonly HashSet<int> _forgotten = [];

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            if (bytes.IsEmpty) return;
            if (Written.Length < offset + bytes.Length) Array.Resize(ref Written, (int)offset + bytes.Length);
            bytes.CopyTo(Written.AsSpan((int)offset));
            var end = offset + bytes.Length;
            _forgotten.RemoveWhere(sector => (sector + 1) * SectorBytes > offset && sector * SectorBytes < end);
        }

        public void Sync()
        {
            byte[] synced = [.. Written];
            foreach (var at in _forgotten.Select(static sector => sector * SectorBytes).Where(at => at < synced.Length))
            {
                var sector = synced.AsSpan(at, Math.Min(SectorBytes, synced.Length - at));
                sector.Clear();
                if (at < Durable.Length) Durable.AsSpan(at, Math.Min(sector.Length, Durable.Length - at)).CopyTo(sector);
            }

            Durable = synced;
        }

        public void FailToSync()
        {
            for (var at = 0; at < Written.Length; at += SectorBytes)
            {
                var durable = Durable.AsSpan(Math.Min(at, Durable.Length), Math.Clamp(Durable.Length - at, 0, SectorBytes));
                if (!Written.AsSpan(at, Math.Min(SectorBytes, Written.Length - at)).SequenceEqual(durable)) _forgotten.Add(at / SectorBytes);
            }
        }

        public void Crash(Func<bool> survives)
        {
            if (Written.Length != Durable.Length && !survives()) Array.Resize(ref Written, Durable.Length);
            for (var at = 0; at < Written.Length; at += SectorBytes)
            {
                var sector = Written.AsSpan(at, Math.Min(SectorBytes, Written.Length - at));
                var old = at < Durable.Length ? Durable.AsSpan(at, Math.Min(sector.Length, Durable.Length - at)) : [];
                if (old.SequenceEqual(sector) || survives()) continue;
                sector.Clear();
                old.CopyTo(sector);
            }

            Durable = [.. Written];
            _forgotten.Clear();
        }
    }

    private sealed class FakeFile(FakeDirectory directory, string name, Content content) : IStoreFile
    {
        private readonly int _life = directory._life;

        public long Length { get { lock (directory._lock) return content.Written.Length; } }

        public ValueTask<int> ReadAsync(Memory<byte> buffer, long offset)
        {
            directory.Before?.Invoke("read", name);
            lock (directory._lock)
            {
                var from = content.Written.AsSpan((int)Math.Min(offset, content.Written.Length));
                from = from[..Math.Min(from.Length, buffer.Length)];
                from.CopyTo(buffer.Span);
                return new(from.Length);
            }
        }

        public ValueTask WriteAsync(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long offset)
        {
            CheckAlive();
            var bytes = buffers.SelectMany(buffer => buffer.ToArray()).ToArray();
            try
            {
                directory.Before?.Invoke("write", name);
            }
            catch
            {
                Write(bytes.AsSpan(0, Math.Min(directory.BytesOfFailingWrites, bytes.Length)), offset);
                throw;
            }

            Write(bytes, offset);
            return default;
        }

        public async ValueTask SyncAsync()
        {
            CheckAlive();
            try
            {
                if (directory.BeforeSync is { } wait) await wait();
                directory.Before?.Invoke("sync", name);
            }
            catch (IOException)
            {
                lock (directory._lock) content.FailToSync();
                throw;
            }

            lock (directory._lock)
            {
                CheckAlive();
                directory.FileSyncs++;
                content.Sync();
            }
        }

        public async ValueTask PrepareAsync(long offset, int length)
        {
            if (directory.BeforePrepare is { } wait) await wait(offset, length);
            directory.Before?.Invoke("prepare", name);
            Write(new byte[length], offset);
        }

        public ValueTask TruncateAsync(long length)
        {
            CheckAlive();
            directory.Before?.Invoke("truncate", name);
            lock (directory._lock) Array.Resize(ref content.Written, (int)length);
            return default;
        }

        public ValueTask ClearAsync(long offset)
        {
            CheckAlive();
            directory.Before?.Invoke("clear", name);
            lock (directory._lock) content.Written.AsSpan((int)offset).Clear();
            return default;
        }

        public ValueTask DisposeAsync() => default;

        private void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            lock (directory._lock) content.Write(bytes, offset);
        }

        private void CheckAlive()
        {
            if (directory._life != _life) throw new IOException("The file was open before the crash.");
        }
    }
}

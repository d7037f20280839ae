using OrleansKv.Storage.Index;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Storage.Files;

/// <summary>The files of an index. They outlive processes, and fail when told to.</summary>
/// <param name="before">Called with the name of each operation that changes them; throws to make it fail.</param>
internal sealed class FakeIndex(Action<string>? before = null)
{
    /// <summary>The rows at the last flush, and after each later batch. An engine of an earlier process has another list.</summary>
    private List<MemoryIndex> _states = [new()];

    public bool IsFull { get; set; }

    /// <summary>All calls fail until the index is cleared.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Every read would block.</summary>
    public bool IsCold { get; set; }

    /// <summary>Runs once, between the next read of a row and its return.</summary>
    public Action? DuringGet { get; set; }

    public int Calls { get; private set; }

    public int Seeks { get; private set; }

    public int Batches { get; private set; }

    public int Flushes { get; private set; }

    public int Clears { get; private set; }

    /// <summary>A copy of what is durable. To set it is to put other files there.</summary>
    public MemoryIndex Flushed
    {
        get => _states[0];
        set => _states = [value];
    }

    public void Delete() => Flushed = new MemoryIndex();

    /// <summary>Goes back to the newest batch that is chosen, or else to the last flush.</summary>
    public void Crash(Func<bool>? survives) => Flushed = _states.Skip(1).LastOrDefault(_ => survives?.Invoke() == true) ?? Flushed;

    public IOrderedIndex Open() => new Engine(this, _states = [Flushed], before);

    private sealed class Engine(FakeIndex files, List<MemoryIndex> states, Action<string>? before) : IOrderedIndex
    {
        private readonly MemoryIndex _rows = states[0].AfterCrash();

        public byte[]? Get(ReadOnlySpan<byte> key)
        {
            Enter();
            var value = _rows.Get(key);
            (var during, files.DuringGet) = (files.DuringGet, null);
            during?.Invoke();
            return value;
        }

        public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value)
        {
            var isKnown = !files.IsCold && !files.IsDamaged;
            value = isKnown ? Get(key) : null;
            return isKnown;
        }

        public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false)
        {
            Enter();
            files.Seeks++;
            return _rows.Seek(from, end, isReverse);
        }

        public void Write(ReadOnlySpan<KeyValuePair<byte[], byte[]?>> rows)
        {
            files.Batches++;
            EnterChange("write index");
            _rows.Write(rows);
            _rows.Flush();
            lock (states) states.Add(_rows.AfterCrash());
        }

        public void Flush()
        {
            files.Flushes++;
            EnterChange("flush index");
            lock (states) states.RemoveRange(0, states.Count - 1);
        }

        public void Clear()
        {
            before?.Invoke("clear index");
            (files.IsDamaged, files.Clears) = (false, files.Clears + 1);
            _rows.Clear();
            states.Clear();
            states.Add(new MemoryIndex());
        }

        public ValueTask<T> RunAsync<T>(Func<T> work) => _rows.RunAsync(work);

        public void Dispose() => _rows.Dispose();

        private void Enter()
        {
            files.Calls++;
            if (files.IsDamaged) throw new IOException("A block has a wrong checksum.");
        }

        private void EnterChange(string operation)
        {
            Enter();
            before?.Invoke(operation);
            if (files.IsFull) throw new StoreFullException("full");
        }
    }
}

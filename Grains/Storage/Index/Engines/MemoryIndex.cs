using System.Buffers;
using System.Runtime.InteropServices;
using Row = System.Collections.Generic.KeyValuePair<byte[], byte[]?>;

namespace OrleansKv.Storage.Index.Engines;

/// <summary>An index on the heap: a copy-on-write B+ tree with packed leaves. Readers take no lock, and nothing blocks.</summary>
internal sealed class MemoryIndex : IOrderedIndex
{
    private const int LeafBytes = 1_024;
    private const int Fanout = 32;

    private static readonly Page Empty = new([], null);

    private readonly Lock _lock = new();
    private readonly ArrayBufferWriter<byte> _merged = new();
    private volatile Page? _root = Empty;
    private volatile Page _flushed = Empty;

    private Page Root => _root ?? throw new ObjectDisposedException(nameof(MemoryIndex));

    /// <summary>A new index with the rows as of the last flush. It works after disposal too.</summary>
    public MemoryIndex AfterCrash()
    {
        var flushed = _flushed;
        return new() { _root = flushed, _flushed = flushed };
    }

    public byte[]? Get(ReadOnlySpan<byte> key)
    {
        var page = Root;
        while (page.Children is { } children) page = children[ChildFor(children, key)];
        for (var at = 0; at < page.Rows.Length;)
        {
            var row = PackedRow.At(page.Rows, at);
            var order = row.KeyIn(page.Rows).SequenceCompareTo(key);
            if (order >= 0) return order == 0 ? page.Rows[row.Value..row.End] : null;
            at = row.End;
        }

        return null;
    }

    public bool TryGet(ReadOnlySpan<byte> key, out byte[]? value)
    {
        value = Get(key);
        return true;
    }

    public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end, bool isReverse = false) =>
        isReverse ? new ReverseCursor(Root, from.ToArray(), end.ToArray()) : new Cursor(Root, from, end.ToArray());

    public void Write(ReadOnlySpan<Row> rows)
    {
        for (var i = 1; i < rows.Length; i++)
        {
            if (rows[i - 1].Key.AsSpan().SequenceCompareTo(rows[i].Key) >= 0)
                throw new ArgumentException("The rows are not in ascending order.", nameof(rows));
        }

        lock (_lock)
        {
            var pages = new List<Page>();
            Apply(Root, rows, pages);
            while (pages.Count > 1) Group(pages, 0);
            var root = pages.Count == 0 ? Empty : pages[0];
            while (root.Children is [var only]) root = only;
            _root = root;
        }
    }

    public void Flush()
    {
        lock (_lock) _flushed = Root;
    }

    public void Clear()
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_root is null, this);
            _root = _flushed = Empty;
        }
    }

    public ValueTask<T> RunAsync<T>(Func<T> work) => new(work());

    public void Dispose()
    {
        lock (_lock) _root = null;
    }

    /// <summary>The last child that begins at or before a key, or else the first.</summary>
    private static int ChildFor(Page[] children, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, children.Length - 1);
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (children[middle].FirstKey.SequenceCompareTo(key) <= 0) low = middle;
            else high = middle - 1;
        }

        return low;
    }

    /// <summary>Replaces the pages from an index on by their parents.</summary>
    private static void Group(List<Page> pages, int start)
    {
        var count = (pages.Count - start + Fanout - 1) / Fanout;
        for (var (i, at) = (0, start); i < count; i++)
        {
            var children = CollectionsMarshal.AsSpan(pages).Slice(at, (pages.Count - at) / (count - i)).ToArray();
            pages[start + i] = new(children[0].Rows, children);
            at += children.Length;
        }

        CollectionsMarshal.SetCount(pages, start + count);
    }

    /// <summary>Adds the pages that replace one: none if it is now empty, several if it splits.</summary>
    private void Apply(Page page, ReadOnlySpan<Row> rows, List<Page> pages)
    {
        if (page.Children is not { } children)
        {
            ApplyToLeaf(page.Rows, rows, pages);
            return;
        }

        var (start, next) = (pages.Count, 0);
        while (!rows.IsEmpty)
        {
            var child = ChildFor(children, rows[0].Key);
            var count = child == children.Length - 1 ? rows.Length : 1;
            while (count < rows.Length && children[child + 1].FirstKey.SequenceCompareTo(rows[count].Key) > 0) count++;
            pages.AddRange(children.AsSpan(next..child));
            Apply(children[child], rows[..count], pages);
            rows = rows[count..];
            next = child + 1;
        }

        pages.AddRange(children.AsSpan(next));
        Group(pages, start);
    }

    private void ApplyToLeaf(ReadOnlySpan<byte> old, ReadOnlySpan<Row> rows, List<Page> pages)
    {
        _merged.ResetWrittenCount();
        foreach (var (key, value) in rows)
        {
            var before = PackedRow.Find(old, key);
            _merged.Write(old[..before]);
            old = old[before..];
            if (!old.IsEmpty && PackedRow.At(old, 0) is var row && row.KeyIn(old).SequenceEqual(key)) old = old[row.End..];
            if (value is not null) PackedRow.Write(_merged, key, value);
        }

        _merged.Write(old);
        for (var rest = _merged.WrittenSpan; !rest.IsEmpty;)
        {
            var share = rest.Length / ((rest.Length + LeafBytes - 1) / LeafBytes);
            var length = share == rest.Length ? share : 0;
            while (length < share) length = PackedRow.At(rest, length).End;
            pages.Add(new(rest[..length].ToArray(), null));
            rest = rest[length..];
        }
    }

    /// <summary>A leaf, or a branch with the rows of its first leaf. Only the root can be empty.</summary>
    private sealed record Page(byte[] Rows, Page[]? Children)
    {
        public ReadOnlySpan<byte> FirstKey => PackedRow.At(Rows, 0).KeyIn(Rows);
    }

    /// <summary>The offsets of a row in a leaf. A row is two lengths as varints, the key and the value.</summary>
    private readonly record struct PackedRow(int Key, int Value, int End)
    {
        public static PackedRow At(ReadOnlySpan<byte> rows, int at)
        {
            var (key, value) = (ReadLength(rows, ref at), ReadLength(rows, ref at));
            return new(at, at + key, at + key + value);
        }

        /// <summary>The offset of the first row at or after a key.</summary>
        public static int Find(ReadOnlySpan<byte> rows, ReadOnlySpan<byte> key)
        {
            var at = 0;
            while (at < rows.Length && At(rows, at) is var row && row.KeyIn(rows).SequenceCompareTo(key) < 0) at = row.End;
            return at;
        }

        public static void Write(ArrayBufferWriter<byte> to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            WriteLength(to, key.Length);
            WriteLength(to, value.Length);
            to.Write(key);
            to.Write(value);
        }

        public ReadOnlySpan<byte> KeyIn(ReadOnlySpan<byte> rows) => rows[Key..Value];

        private static int ReadLength(ReadOnlySpan<byte> rows, ref int at)
        {
            var (length, shift) = (0, 0);
            for (; rows[at] >= 0x80; shift += 7) length |= (rows[at++] & 0x7F) << shift;
            return length | (rows[at++] << shift);
        }

        private static void WriteLength(ArrayBufferWriter<byte> to, int length)
        {
            for (; length >= 0x80; length >>= 7) to.Write([(byte)(length | 0x80)]);
            to.Write([(byte)length]);
        }
    }

    private sealed class ReverseCursor(Page root, byte[] from, byte[] end) : IRowCursor
    {
        private readonly Stack<PackedRow> _left = new();
        private byte[] _rows = [];
        private PackedRow _row;

        public ReadOnlySpan<byte> Key => _row.KeyIn(_rows);

        public ReadOnlySpan<byte> Value => _rows.AsSpan(_row.Value.._row.End);

        public bool MoveNext()
        {
            if (_left.Count == 0) Descend(_rows.Length == 0 ? end : Key);
            return _left.TryPop(out _row) && Key.SequenceCompareTo(from) >= 0;
        }

        public void Dispose()
        {
        }

        /// <summary>Takes the rows before a key, from the last leaf that has any.</summary>
        private void Descend(ReadOnlySpan<byte> key)
        {
            var page = root;
            while (page.Children is { } children)
            {
                var child = ChildFor(children, key);
                page = children[child > 0 && children[child].FirstKey.SequenceEqual(key) ? child - 1 : child];
            }

            var behind = PackedRow.Find(page.Rows, key);
            for (var at = 0; at < behind; at = _left.Peek().End) _left.Push(PackedRow.At(page.Rows, at));
            _rows = page.Rows;
        }
    }

    private sealed class Cursor : IRowCursor
    {
        private readonly Page _root;
        private readonly byte[] _end;
        private byte[] _rows = [];
        private Page? _following;
        private PackedRow _row;

        public Cursor(Page root, ReadOnlySpan<byte> from, byte[] end)
        {
            (_root, _end) = (root, end);
            Descend(from);
        }

        public ReadOnlySpan<byte> Key => _row.KeyIn(_rows);

        public ReadOnlySpan<byte> Value => _rows.AsSpan(_row.Value.._row.End);

        public bool MoveNext()
        {
            if (_row.End == _rows.Length)
            {
                if (_following is null) return false;
                Descend(_following.FirstKey);
            }

            _row = PackedRow.At(_rows, _row.End);
            return Key.SequenceCompareTo(_end) < 0;
        }

        public void Dispose()
        {
        }

        private void Descend(ReadOnlySpan<byte> key)
        {
            var page = _root;
            _following = null;
            while (page.Children is { } children)
            {
                var child = ChildFor(children, key);
                if (child + 1 < children.Length) _following = children[child + 1];
                page = children[child];
            }

            (_rows, _row) = (page.Rows, new(0, 0, PackedRow.Find(page.Rows, key)));
        }
    }
}

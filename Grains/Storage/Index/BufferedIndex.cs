using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Row = System.Collections.Generic.KeyValuePair<byte[], byte[]?>;
using Rows = System.Collections.Generic.Dictionary<byte[], byte[]?>;

namespace OrleansKv.Storage.Index;

/// <summary>
/// A write-back buffer and a cache in front of an index, so that keys in use cost no native call. Changes collect in the open buffer.
/// A spill seals that, and writes it as one sorted batch. Reads and scans see both buffers. Safe for concurrent use.
/// </summary>
internal sealed class BufferedIndex(IOrderedIndex engine, long cacheBytes)
{
    /// <summary>What a row takes on the heap beside its bytes.</summary>
    private const int RowBytes = 96;

    /// <summary>Cached in place of a row that the engine must read from the disk. A request asks several times before it waits.</summary>
    private static readonly byte[] OnDisk = [0];

    private readonly Lock _lock = new();

    /// <summary>By table, so that a scan sorts only its own rows.</summary>
    private readonly Dictionary<long, Rows> _open = [];
    private Dictionary<long, Rows> _sealed = [];

    /// <summary>A hit in the old generation moves to the young one. When that is full, the old one is dropped.</summary>
    private Rows _young = new(ByteKeys.Instance), _old = new(ByteKeys.Instance);

    /// <summary>Most kinds of rows are only scanned. Their writes need not look into the cache.</summary>
    private readonly bool[] _isKindCached = new bool[byte.MaxValue + 1];
    /// <summary>Of the tables that partitions are read from, the buffered rows in order.</summary>
    private readonly Dictionary<Rows, SortedRows> _sorted = new(ReferenceEqualityComparer.Instance);

    private long _youngBytes, _openBytes, _sealedBytes, _spills;

    public long UnwrittenBytes { get { lock (_lock) return _openBytes + _sealedBytes; } }

    /// <summary>Spills that fail come ever further apart, since each sorts all rows again.</summary>
    public bool IsSpillDue(long bufferBytes)
    {
        lock (_lock) return _openBytes > Math.Max(bufferBytes, _sealedBytes);
    }

    /// <summary>Finds a row. False only if that would block and may not.</summary>
    public bool TryGet(ReadOnlySpan<byte> key, bool mayBlock, out byte[]? value)
    {
        long spills;
        lock (_lock)
        {
            if (TryGetKept(key, out var kept) && (kept != OnDisk || !mayBlock)) return IsRead(kept, out value);
            spills = _spills;
        }

        var found = mayBlock ? engine.Get(key) : engine.TryGet(key, out var cached) ? cached : OnDisk;
        lock (_lock)
        {
            // The row may have changed during the read. The change is then buffered, or a spill has ended.
            if (TryGetKept(key, out var newer) && newer != OnDisk) found = newer;
            else if (spills == _spills) Cache(key.ToArray(), found);
        }

        return IsRead(found, out value);

        static bool IsRead(byte[]? row, out byte[]? value)
        {
            value = row == OnDisk ? null : row;
            return row != OnDisk;
        }
    }

    /// <summary>Sets a row, or deletes it with a null value.</summary>
    public void Put(byte[] key, byte[]? value)
    {
        lock (_lock)
        {
            var rows = RowsOf(_open, TableOf(key));
            _openBytes += BytesOf(key, value) - Replace(rows, key, value);
            if (_sorted.Count > 0 && _sorted.TryGetValue(rows, out var sorted) && !sorted.TryNote(new(key, value))) _sorted.Remove(rows);
            if (_isKindCached[key[0]] && (_young.ContainsKey(key) || _old.ContainsKey(key))) Cache(key, value);
        }
    }

    /// <summary>Rows of one table. Each is as new as at the call. They are a snapshot if no row changes during the call.</summary>
    public IRowCursor Seek(ReadOnlySpan<byte> from, ReadOnlySpan<byte> end)
    {
        List<Row> buffered = [];
        lock (_lock)
        {
            var open = _open.GetValueOrDefault(TableOf(from));
            Collect(open, null, from, end);
            Collect(_sealed.GetValueOrDefault(TableOf(from)), open, from, end);
        }

        buffered.Sort(ByteKeys.Order);
        return buffered.Count == 0 ? engine.Seek(from, end) : new MergedCursor(engine.Seek(from, end), buffered.GetEnumerator());

        void Collect(Rows? rows, Rows? newer, ReadOnlySpan<byte> first, ReadOnlySpan<byte> behind)
        {
            if (rows is null) return;
            foreach (var row in rows)
                if (first.SequenceCompareTo(row.Key) <= 0 && behind.SequenceCompareTo(row.Key) > 0 && newer?.ContainsKey(row.Key) != true)
                    buffered.Add(row);
        }
    }

    /// <summary>
    /// The same for a few rows that are read often, in either direction. Its cost does not grow with the buffered rows, but the table's
    /// next writes pay for keeping those in order.
    /// </summary>
    public IRowCursor SeekFew(byte[] from, byte[] end, bool isReverse)
    {
        IEnumerable<Row>? older, newer;
        lock (_lock) (older, newer) = (Within(_sealed), Within(_open));
        var cursor = engine.Seek(from, end, isReverse);
        if (older is not null) cursor = new MergedCursor(cursor, older.GetEnumerator(), isReverse);
        return newer is null ? cursor : new MergedCursor(cursor, newer.GetEnumerator(), isReverse);

        IEnumerable<Row>? Within(Dictionary<long, Rows> buffer) => buffer.TryGetValue(TableOf(from), out var rows)
            ? (CollectionsMarshal.GetValueRefOrAddDefault(_sorted, rows, out _) ??= new(rows)).Within(from, end, isReverse)
            : null;
    }

    /// <summary>The first step of a spill. One spill at a time.</summary>
    public void Seal()
    {
        lock (_lock)
        {
            foreach (var (table, rows) in _open)
            {
                // A failed spill leaves its rows sealed.
                if (_sealed.TryAdd(table, rows)) continue;
                _sorted.Remove(rows);
                _sorted.Remove(_sealed[table]);
                foreach (var (key, value) in rows) _sealedBytes -= Replace(_sealed[table], key, value);
            }

            _open.Clear();
            (_sealedBytes, _openBytes) = (_sealedBytes + _openBytes, 0);
        }
    }

    public void WriteSealed()
    {
        var batch = new List<Row>(_sealed.Values.Sum(static rows => rows.Count));
        foreach (var (_, rows) in _sealed.OrderBy(static table => table.Key))
        {
            batch.AddRange(rows);
            CollectionsMarshal.AsSpan(batch)[^rows.Count..].Sort(ByteKeys.Order);
        }

        engine.Write(CollectionsMarshal.AsSpan(batch));
        lock (_lock)
        {
            foreach (var rows in _sealed.Values) _sorted.Remove(rows);
            (_sealed, _sealedBytes, _spills) = ([], 0, _spills + 1);
        }
    }

    private static long TableOf(ReadOnlySpan<byte> key) => ((long)key[0] << 32) | BinaryPrimitives.ReadUInt32BigEndian(key[1..]);

    private static int BytesOf(byte[] key, byte[]? value) => RowBytes + key.Length + (value?.Length ?? 0);

    /// <summary>Returns the bytes of the row that was there.</summary>
    private static int Replace(Rows rows, byte[] key, byte[]? value)
    {
        ref var held = ref CollectionsMarshal.GetValueRefOrAddDefault(rows, key, out var isHeld);
        (var before, held) = (held, value);
        return isHeld ? BytesOf(key, before) : 0;
    }

    private static Rows RowsOf(Dictionary<long, Rows> buffer, long table) =>
        CollectionsMarshal.GetValueRefOrAddDefault(buffer, table, out _) ??= new Rows(ByteKeys.Instance);

    private bool TryGetKept(ReadOnlySpan<byte> key, out byte[]? value)
    {
        if (_young.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out value)) return true;
        foreach (var rows in (ReadOnlySpan<Rows?>)[_old, _open.GetValueOrDefault(TableOf(key)), _sealed.GetValueOrDefault(TableOf(key))])
        {
            if (rows is null || !rows.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out var kept, out value)) continue;
            Cache(kept, value);
            return true;
        }

        return false;
    }

    private void Cache(byte[] key, byte[]? value)
    {
        _isKindCached[key[0]] = true;
        _youngBytes += BytesOf(key, value) - Replace(_young, key, value);
        if (_youngBytes <= cacheBytes / 2) return;
        _old.Clear();
        (_old, _young, _youngBytes) = (_young, _old, 0);
    }

    /// <summary>Stored rows, with buffered ones in their place.</summary>
    private sealed class MergedCursor(IRowCursor stored, IEnumerator<Row> buffered, bool isReverse = false) : IRowCursor
    {
        private bool _hasStored, _hasBuffered, _isBuffered = true, _isStoredUsed = true;

        public ReadOnlySpan<byte> Key => _isBuffered ? buffered.Current.Key : stored.Key;

        public ReadOnlySpan<byte> Value => _isBuffered ? buffered.Current.Value : stored.Value;

        public bool MoveNext()
        {
            while (true)
            {
                if (_isStoredUsed) (_hasStored, _isStoredUsed) = (stored.MoveNext(), false);
                if (_isBuffered) (_hasBuffered, _isBuffered) = (buffered.MoveNext(), false);
                if (!_hasStored && !_hasBuffered) return false;
                var order = !_hasStored ? 1 : !_hasBuffered ? -1
                    : stored.Key.SequenceCompareTo(buffered.Current.Key) * (isReverse ? -1 : 1);
                (_isStoredUsed, _isBuffered) = (order <= 0, order >= 0);
                if (!_isBuffered || buffered.Current.Value is not null) return true;
            }
        }

        public void Dispose() => stored.Dispose();
    }

    private sealed class ByteKeys : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public static readonly ByteKeys Instance = new();

        /// <summary>It differs between processes, so that a client cannot choose keys that collide.</summary>
        private static readonly int Seed = HashCode.Combine(0);

        public static readonly Comparison<Row> Order = static (left, right) => left.Key.AsSpan().SequenceCompareTo(right.Key);

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode((ReadOnlySpan<byte>)obj);

        public int GetHashCode(ReadOnlySpan<byte> alternate) => (int)XxHash3.HashToUInt64(alternate, Seed);

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}

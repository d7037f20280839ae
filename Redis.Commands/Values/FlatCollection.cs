namespace OrleansKv.Redis.Commands.Values;

/// <summary>
/// A collection that is stored as one value. It reads entries from the stored bytes, and allocates only for those that change.
/// An entry's id is its offset there, and a new entry gets a higher id. So the ids of a hash or set, which only append, are in order.
/// </summary>
internal sealed class FlatCollection : Collection
{
    // Building the index costs about as much as this many scans.
    private const int ScansBeforeIndex = 8;

    private readonly byte[] _stored;
    private readonly BlockList _ids;
    private readonly Dictionary<int, byte[]> _written = [];
    private readonly Stack<(bool IsInsert, int Index, int Id, byte[]? Written)> _undo = [];
    private HashSet<int>? _byName;
    private int _scans;
    private int _nextId;
    private long _size;

    public FlatCollection(KeyType type, byte[]? stored, Budget budget) : base(type, budget)
    {
        _stored = stored ?? [CollectionFormat.Version];
        _ids = stored is null ? new() : CollectionFormat.OffsetsOf(type, stored);
        _size = _nextId = _stored.Length;
    }

    public override int Count => _ids.Count;

    public override long Size => _size;

    public override Entry this[int index] => EntryOf(_ids[index], out _);

    public override int IndexOf(ReadOnlySpan<byte> name)
    {
        if (Type == KeyType.List || (_scans++ < ScansBeforeIndex && Budget.Steps > Size)) return Scan(name);
        if (_byName is null)
        {
            _byName = new(Count, new NameComparer(this));
            for (var i = 0; i < Count; i++) _byName.Add(_ids[i]);
        }
        if (!_byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out var id)) return -1;
        return Type == KeyType.ZSet ? RankOf(EntryOf(id, out _)) : Search(0, index => _ids[index] >= id);
    }

    public override void Replace(int index, Entry entry)
    {
        var id = _ids[index];
        Admit(entry);
        RemoveAt(index);
        Insert(index, id, entry);
    }

    public override void RemoveRange(int start, int count)
    {
        for (var i = start + count - 1; i >= start; i--) _undo.Push((false, i, _ids[i], Unlink(i)));
    }

    public override bool Commit()
    {
        var isEdited = _undo.Count > 0;
        _undo.Clear();
        return isEdited;
    }

    public override void RollBack()
    {
        while (_undo.TryPop(out var edit))
        {
            if (edit.IsInsert) Unlink(edit.Index);
            else Link(edit.Index, edit.Id, edit.Written);
        }
    }

    public override byte[] Encode()
    {
        var bytes = new byte[Size];
        var firstWritten = _written.Count == 0 ? int.MaxValue : _written.Keys.Min();
        // Unchanged neighbors are copied as one run. The first run starts with the version.
        int at = 0, start = 0, end = 1;
        foreach (var block in _ids.Blocks)
        {
            foreach (var id in block)
            {
                var written = id < firstWritten ? null : _written.GetValueOrDefault(id);
                if (id != end || written is not null)
                {
                    Append(_stored.AsSpan(start..end));
                    Append(written);
                    start = end = written is null ? id : 0;
                }
                if (written is null) end = CollectionFormat.EndOf(Type, _stored, id);
            }
        }
        Append(_stored.AsSpan(start..end));
        return bytes;

        void Append(ReadOnlySpan<byte> part)
        {
            part.CopyTo(bytes.AsSpan(at));
            at += part.Length;
        }
    }

    protected override void Place(int? index, Entry entry) =>
        Insert(index ?? (Type == KeyType.ZSet ? RankOf(entry) : Count), _nextId++, entry);

    private int RankOf(Entry entry) => Search(0, index => this[index].CompareTo(entry) >= 0);

    private Entry EntryOf(int id, out ReadOnlySpan<byte> encoded)
    {
        var (bytes, start) = _written.Count > 0 && _written.TryGetValue(id, out var written) ? (written, 0) : (_stored, id);
        var end = start;
        var entry = CollectionFormat.Read(Type, bytes, ref end);
        encoded = bytes.AsSpan(start..end);
        return entry;
    }

    private void Insert(int index, int id, Entry entry)
    {
        Link(index, id, CollectionFormat.Encode(Type, entry));
        _undo.Push((true, index, id, null));
    }

    private void Link(int index, int id, byte[]? written)
    {
        if (written is not null) _written[id] = written;
        _ids.Insert(index, id);
        _byName?.Add(id);
        EntryOf(id, out var encoded);
        _size += encoded.Length;
    }

    private byte[]? Unlink(int index)
    {
        var id = _ids[index];
        EntryOf(id, out var encoded);
        _size -= encoded.Length;
        _byName?.Remove(id);
        _ids.RemoveAt(index);
        _written.Remove(id, out var written);
        return written;
    }

    // HashCode has a random seed, so clients cannot choose colliding names. The index is never enumerated, so results do not depend on it.
    private sealed class NameComparer(FlatCollection owner) : IEqualityComparer<int>, IAlternateEqualityComparer<ReadOnlySpan<byte>, int>
    {
        public bool Equals(int x, int y) => Equals(NameOf(x), y);

        public bool Equals(ReadOnlySpan<byte> name, int id) => name.SequenceEqual(NameOf(id));

        public int GetHashCode(int id) => GetHashCode(NameOf(id));

        public int GetHashCode(ReadOnlySpan<byte> name)
        {
            var hash = new HashCode();
            hash.AddBytes(name);
            return hash.ToHashCode();
        }

        public int Create(ReadOnlySpan<byte> name) => throw new NotSupportedException("Entries are added by id.");

        private ReadOnlySpan<byte> NameOf(int id) => owner.EntryOf(id, out _).Name.Span;
    }
}

namespace OrleansKv.Redis.Commands.Values;

/// <summary>
/// A hash, list, set or sorted set while a batch runs. It reads entries from the stored bytes, and allocates only for those that change.
/// An entry's id is its offset there, and a new entry gets a higher id. So the ids of a hash or set, which only append, are in order.
/// </summary>
internal sealed class Collection
{
    // Building the index costs about as much as this many scans.
    private const int ScansBeforeIndex = 8;

    private readonly byte[] _stored;
    private readonly Budget _budget;
    private readonly BlockList _ids;
    private readonly Dictionary<int, byte[]> _written = [];
    private readonly Stack<(bool IsInsert, int Index, int Id, byte[]? Written)> _undo = [];
    private HashSet<int>? _byName;
    private int _scans;
    private int _nextId;

    public Collection(KeyType type, byte[]? stored, Budget budget)
    {
        (Type, _stored, _budget) = (type, stored ?? [CollectionFormat.Version], budget);
        _ids = stored is null ? new() : CollectionFormat.OffsetsOf(type, stored);
        Size = _nextId = _stored.Length;
    }

    public KeyType Type { get; }

    public int Count => _ids.Count;

    /// <summary>In bytes, when encoded.</summary>
    public long Size { get; private set; }

    public Entry this[int index] => EntryOf(_ids[index], out _);

    public Entry[] All() => Slice(0, Count);

    public Entry[] Slice(int start, int count, bool isReversed = false)
    {
        _budget.Spend((long)count * Budget.Element);
        var entries = new Entry[count];
        for (var i = 0; i < count; i++) entries[isReversed ? count - 1 - i : i] = this[start + i];
        return entries;
    }

    public bool HasAt(int index, ReadOnlySpan<byte> name)
    {
        var own = this[index].Name.Span;
        _budget.Spend(own.Length == name.Length ? 1 + own.Length / Budget.BytesInStep : 1);
        return own.SequenceEqual(name);
    }

    /// <summary>-1 if no entry has the name.</summary>
    public int IndexOf(ReadOnlySpan<byte> name)
    {
        if (Type == KeyType.List || (_scans++ < ScansBeforeIndex && _budget.Steps > Size))
        {
            for (var i = 0; i < Count; i++)
                if (HasAt(i, name)) return i;
            return -1;
        }
        if (_byName is null)
        {
            _byName = new(Count, new NameComparer(this));
            for (var i = 0; i < Count; i++) _byName.Add(_ids[i]);
        }
        if (!_byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out var id)) return -1;
        return Type == KeyType.ZSet ? RankOf(EntryOf(id, out _)) : Search(0, index => _ids[index] >= id);
    }

    public Entry? Find(ReadOnlySpan<byte> name) => IndexOf(name) is >= 0 and var index ? this[index] : null;

    /// <summary>Binary search for the index from which on the condition holds. <see cref="Count"/> if there is none.</summary>
    public int Search(int low, Func<int, bool> holds)
    {
        for (var high = Count; low < high;)
        {
            var middle = low + (high - low) / 2;
            if (holds(middle)) high = middle;
            else low = middle + 1;
        }
        return low;
    }

    /// <summary>At the end, or at its place in a sorted set. Like Redis' small sorted sets, that stores -0 as 0.</summary>
    public void Add(Entry entry)
    {
        if (Type != KeyType.ZSet) Insert(Count, entry);
        else Insert(RankOf(entry), entry.Score == 0 ? Entry.Scored(entry.Name, 0) : entry);
    }

    public void Insert(int index, Entry entry) => Insert(index, _nextId++, entry);

    public void Replace(int index, Entry entry)
    {
        var id = _ids[index];
        RemoveAt(index);
        Insert(index, id, entry);
    }

    /// <summary>Sets a field of a hash, and tells whether it is new.</summary>
    public bool Put(Entry entry)
    {
        var index = IndexOf(entry.Name.Span);
        if (index < 0) Add(entry);
        else Replace(index, entry);
        return index < 0;
    }

    public void RemoveAt(int index) => _undo.Push((false, index, _ids[index], Unlink(index)));

    public void RemoveRange(int start, int count)
    {
        for (var i = start + count - 1; i >= start; i--) RemoveAt(i);
    }

    /// <summary>Removes up to so many entries from one end, and returns the outermost first.</summary>
    public Entry[] Pop(long most, bool fromEnd)
    {
        var count = (int)Math.Min(most, Count);
        var start = fromEnd ? Count - count : 0;
        var entries = Slice(start, count, fromEnd);
        RemoveRange(start, count);
        return entries;
    }

    /// <summary>Keeps the edits since the last commit, and tells whether there were any.</summary>
    public bool Commit()
    {
        var isEdited = _undo.Count > 0;
        _undo.Clear();
        return isEdited;
    }

    public void RollBack()
    {
        while (_undo.TryPop(out var edit))
        {
            if (edit.IsInsert) Unlink(edit.Index);
            else Link(edit.Index, edit.Id, edit.Written);
        }
    }

    public byte[] Encode()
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
        _budget.Spend(Budget.Element + entry.Name.Length / Budget.BytesInStep);
        Link(index, id, CollectionFormat.Encode(Type, entry));
        _undo.Push((true, index, id, null));
    }

    private void Link(int index, int id, byte[]? written)
    {
        if (written is not null) _written[id] = written;
        _ids.Insert(index, id);
        _byName?.Add(id);
        EntryOf(id, out var encoded);
        Size += encoded.Length;
    }

    private byte[]? Unlink(int index)
    {
        var id = _ids[index];
        EntryOf(id, out var encoded);
        Size -= encoded.Length;
        _byName?.Remove(id);
        _ids.RemoveAt(index);
        _written.Remove(id, out var written);
        return written;
    }

    // HashCode has a random seed, so clients cannot choose colliding names. The index is never enumerated, so results do not depend on it.
    private sealed class NameComparer(Collection owner) : IEqualityComparer<int>, IAlternateEqualityComparer<ReadOnlySpan<byte>, int>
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

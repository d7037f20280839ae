namespace OrleansKv.Redis.Commands.Values;

/// <summary>A hash, list, set or sorted set while a batch runs. Commands see its entries by index, however it is stored.</summary>
internal abstract class Collection(KeyType type, Budget budget)
{
    public KeyType Type => type;

    public abstract int Count { get; }

    /// <summary>The bytes of its entries, as they are stored.</summary>
    public abstract long Size { get; }

    /// <summary>The longest name or value that was added since the owner last reset this.</summary>
    public int LongestAdded { get; set; }

    protected Budget Budget => budget;

    public abstract Entry this[int index] { get; }

    /// <summary>-1 if no entry has the name.</summary>
    public abstract int IndexOf(ReadOnlySpan<byte> name);

    public abstract void Replace(int index, Entry entry);

    public abstract void RemoveRange(int start, int count);

    /// <summary>Keeps the edits since the last commit, and tells whether there were any.</summary>
    public abstract bool Commit();

    public abstract void RollBack();

    public abstract byte[] Encode();

    public virtual Entry? Find(ReadOnlySpan<byte> name) => IndexOf(name) is >= 0 and var index ? this[index] : null;

    /// <summary>Announces names that will be looked up, so that their pages can be fetched together.</summary>
    public virtual void Expect(IEnumerable<ReadOnlyMemory<byte>> names)
    {
    }

    /// <summary>The same for runs of entries that will be read.</summary>
    public virtual void Expect(IEnumerable<(int Start, int Count)> runs)
    {
    }

    public Entry[] All() => Slice(0, Count);

    public Entry[] Slice(int start, int count, bool isReversed = false)
    {
        budget.Spend((long)count * Budget.Element);
        if (count > 1) Expect([(start, count)]);
        var entries = new Entry[count];
        for (var i = 0; i < count; i++) entries[isReversed ? count - 1 - i : i] = this[start + i];
        return entries;
    }

    public bool HasAt(int index, ReadOnlySpan<byte> name)
    {
        var own = this[index].Name.Span;
        budget.Spend(own.Length == name.Length ? 1 + own.Length / Budget.BytesInStep : 1);
        return own.SequenceEqual(name);
    }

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

    /// <summary>At the end of a list, and otherwise at its place. Like Redis' small sorted sets, that stores -0 as 0.</summary>
    public void Add(Entry entry)
    {
        Admit(entry);
        Place(index: null, type == KeyType.ZSet && entry.Score == 0 ? Entry.Scored(entry.Name, 0) : entry);
    }

    /// <summary>For a list.</summary>
    public void Insert(int index, Entry entry)
    {
        Admit(entry);
        Place(index, entry);
    }

    /// <summary>Sets a field of a hash, and tells whether it is new.</summary>
    public bool Put(Entry entry)
    {
        var index = IndexOf(entry.Name.Span);
        if (index < 0) Add(entry);
        else Replace(index, entry);
        return index < 0;
    }

    public void RemoveAt(int index) => RemoveRange(index, 1);

    /// <summary>Removes up to so many entries from one end, and returns the outermost first.</summary>
    public Entry[] Pop(long most, bool fromEnd)
    {
        var count = (int)Math.Min(most, Count);
        var start = fromEnd ? Count - count : 0;
        var entries = Slice(start, count, fromEnd);
        RemoveRange(start, count);
        return entries;
    }

    /// <summary>Without an index, as <see cref="Add"/> says.</summary>
    protected abstract void Place(int? index, Entry entry);

    protected void Admit(Entry entry)
    {
        budget.Spend(Budget.Element + entry.Name.Length / Budget.BytesInStep);
        LongestAdded = Math.Max(LongestAdded, Math.Max(entry.Name.Length, type == KeyType.Hash ? entry.Value.Length : 0));
    }

    protected int Scan(ReadOnlySpan<byte> name)
    {
        for (var i = 0; i < Count; i++)
            if (HasAt(i, name)) return i;
        return -1;
    }
}

using System.Buffers.Binary;
using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>
/// A collection that is stored in pages. A list is a tree without keys. A hash or a set is one in the order of its names' hashes, which are
/// the cursors of scans. A sorted set has such a tree with the scores, and another in the order of the scores.
/// </summary>
internal sealed class PagedCollection : Collection
{
    /// <summary>A larger collection is stored in pages, and one with a quarter of this as one value again.</summary>
    public const int FlatBytes = 32 << 10;

    private const int HashBytes = sizeof(uint), ScoreBytes = sizeof(double);

    private readonly TreePages _pages;
    private readonly CountedTree _byName, _byIndex;

    /// <summary>The index that was read last, and how many were read in a row up to it. That is negative for a backward run.</summary>
    private (int Last, int Length) _run;

    private PagedCollection(KeyType type, Budget budget, TreePages pages, CountedTree byName, CountedTree? byScore) : base(type, budget) =>
        (_pages, _byName, _byIndex) = (pages, byName, byScore ?? byName);

    public override int Count => _byIndex.Count;

    public override long Size => _byName.Root?.Size ?? 0;

    private CountedTree[] Trees => Type == KeyType.ZSet ? [_byName, _byIndex] : [_byName];

    public override Entry this[int index]
    {
        get
        {
            var step = index - _run.Last;
            _run = (index, step is 1 or -1 && Math.Sign(_run.Length) != -step ? _run.Length + step : 0);
            try
            {
                return EntryOf(_byIndex[index]);
            }
            catch (PagesNeededException)
            {
                // A scan asks for as much again as it has read, so it is run a logarithmic number of times.
                var start = Math.Max(0, index + Math.Min(_run.Length, 0));
                _byIndex.Expect(start, Math.Min(Math.Abs(_run.Length), Count - start));
                throw;
            }
        }
    }

    public static PagedCollection Read(KeyType type, byte[] value, PageSource? source, Budget budget)
    {
        var head = PagedHead.Read(value);
        if (head.Roots[0].Count == 0) throw CollectionFormat.Damaged();
        var pages = new TreePages(head.Inline, source, budget);
        return (type, head.Roots) switch
        {
            (KeyType.ZSet, [var names, var scores]) when names.Count == scores.Count =>
                new(type, budget, pages, new(names, pages), new(scores, pages)),
            (not KeyType.ZSet, [var only]) => new(type, budget, pages, new(only, pages), byScore: null),
            _ => throw CollectionFormat.Damaged(),
        };
    }

    /// <summary>The head of a collection that has entries, with all its pages.</summary>
    public static byte[] HeadOf(KeyType type, IReadOnlyList<Entry> entries)
    {
        var named = entries.Select(entry => type == KeyType.List ? new(default, entry.Name) : entry with { Name = KeyOf(entry.Name.Span) })
            .ToList();
        if (type != KeyType.List) named.Sort(static (one, other) => one.Name.Span.SequenceCompareTo(other.Name.Span));
        var byName = TreeWriter.Build(named);
        return HeadOf(type == KeyType.ZSet ? [byName, TreeWriter.Build([.. entries.Select(ScoredOf)])] : [byName], []);
    }

    public override int IndexOf(ReadOnlySpan<byte> name)
    {
        if (Type == KeyType.List) return Scan(name);
        Budget.Spend(Budget.Element + name.Length / Budget.BytesInStep);
        if (_byName.Seek(KeyOf(name)) is not (var index, { } found)) return -1;
        if (Type != KeyType.ZSet) return index;
        return _byIndex.Seek(ScoredOf(NamedOf(found)).Name.Span) is (var rank, not null) ? rank : throw CollectionFormat.Damaged();
    }

    public override Entry? Find(ReadOnlySpan<byte> name)
    {
        Budget.Spend(Budget.Element + name.Length / Budget.BytesInStep);
        return _byName.Seek(KeyOf(name)).Found is { } found ? NamedOf(found) : null;
    }

    public override void Expect(IEnumerable<ReadOnlyMemory<byte>> names)
    {
        var isAtHand = true;
        foreach (var name in names) isAtHand &= _byName.TrySeek(KeyOf(name.Span)) is not null;
        if (!isAtHand) throw new PagesNeededException();
    }

    public override void Expect(IEnumerable<(int Start, int Count)> runs) =>
        Require(runs.Sum(run => _byIndex.Expect(run.Start, run.Count)));

    /// <summary>For a command that has lacked a page: notes those that its other names and scores will need.</summary>
    public void Guess(byte[][] args)
    {
        if (Type == KeyType.List) return;
        var (hasValues, hasScores) = (Operands.OneOf(args[0], "HSET", "HMSET") is not null, Operands.Is(args[0], "ZADD"));
        for (var i = 2; i < args.Length; i += hasValues ? 2 : 1)
        {
            var scored = hasScores && (args.Length - i) % 2 == 0
                ? Floats.ParseLoosely(args[i], out _) is { } score ? Entry.Scored(args[i + 1], score) : null
                : _byName.TrySeek(KeyOf(args[i])) is (_, { } found) ? NamedOf(found) : (Entry?)null;
            if (Type == KeyType.ZSet && scored is { } entry) _byIndex.TrySeek(ScoredOf(entry).Name.Span);
        }
    }

    public override void Replace(int index, Entry entry)
    {
        Admit(entry);
        RemoveAt(index);
        Place(Type == KeyType.List ? index : null, entry);
    }

    public override void RemoveRange(int start, int count)
    {
        if (Type == KeyType.ZSet && count == Count) _byName.RemoveRange(0, count);
        else if (Type == KeyType.ZSet) RemoveNames(Slice(start, count));
        _byIndex.RemoveRange(start, count);
    }

    /// <summary>About so many entries from a hash of names on, and the hash to go on from; 0 at the end.</summary>
    public (Entry[] Page, long Next) ScanFrom(ulong cursor, long count)
    {
        if (cursor > uint.MaxValue) return ([], 0);
        Span<byte> key = stackalloc byte[HashBytes];
        BinaryPrimitives.WriteUInt32BigEndian(key, (uint)cursor);
        var start = _byName.Seek(key).Index;
        var end = start + (int)Math.Min(count, Count - start);
        Budget.Spend((long)(end - start) * Budget.Element);
        Require(_byName.Expect(start, Math.Min(end + 1, Count) - start));
        while (end < Count && HashAt(end) == HashAt(end - 1)) end++;
        return ([.. Enumerable.Range(start, end - start).Select(index => NamedOf(_byName[index]))], end < Count ? HashAt(end) : 0);

        uint HashAt(int index) => BinaryPrimitives.ReadUInt32BigEndian(Checked(_byName[index].Name, HashBytes).Span);
    }

    public override bool Commit() => _byName.Commit() | _byIndex.Commit();

    public override void RollBack()
    {
        _byName.RollBack();
        _byIndex.RollBack();
    }

    /// <summary>The head, with the pages that have changed.</summary>
    public override byte[] Encode() => Encode(isCopy: false);

    /// <summary>The head with all pages, which another key can take.</summary>
    public byte[] EncodeWhole()
    {
        Require(Trees.Sum(static tree => tree.ExpectAll()));
        return Encode(isCopy: true);
    }

    /// <summary>The same entries as one value. It needs all pages.</summary>
    public byte[] EncodeFlat()
    {
        var value = new MemoryStream();
        value.WriteByte(CollectionFormat.Version);
        Require(_byIndex.Expect(0, Count));
        for (var i = 0; i < Count; i++) value.Write(CollectionFormat.Encode(Type, EntryOf(_byIndex[i])));
        return value.ToArray();
    }

    /// <summary>Whether <see cref="EncodeFlat"/> would need no further page.</summary>
    public bool IsAtHand() => _byIndex.IsAtHand();

    protected override void Place(int? index, Entry entry)
    {
        if (Count == CountedTree.MaxCount)
            throw new CommandException($"ERR value exceeds maximum allowed size of {CountedTree.MaxCount} elements");
        if (Type == KeyType.List) _byIndex.Insert(index ?? Count, new(default, entry.Name));
        else _byName.Insert(index: null, entry with { Name = KeyOf(entry.Name.Span) });
        if (Type == KeyType.ZSet) _byIndex.Insert(index: null, ScoredOf(entry));
    }

    /// <param name="roots">Their changed nodes become pages.</param>
    /// <param name="pages">Further pages for the head, as far as it leads to them.</param>
    private static byte[] HeadOf(TreeLink[] roots, Dictionary<PageId, byte[]> pages)
    {
        roots = Array.ConvertAll(roots, root => root.Changed is { } top ? root with { Id = IdOf(top), Changed = null } : root);
        return new PagedHead(roots, new(new PagedHead(roots, []).Reachable(pages))).Write();

        PageId IdOf(TreeNode node)
        {
            var page = node.Write(IdOf);
            var id = PageId.Of(page);
            pages[id] = page;
            return id;
        }
    }

    private static byte[] KeyOf(ReadOnlySpan<byte> name)
    {
        var key = new byte[HashBytes + name.Length];
        BinaryPrimitives.WriteUInt32BigEndian(key, CollectionFormat.HashOf(name));
        name.CopyTo(key.AsSpan(HashBytes));
        return key;
    }

    /// <summary>Its key has the bits of the score in a form that sorts as numbers do, and then the name.</summary>
    private static Entry ScoredOf(Entry entry)
    {
        // An import may bring -0, which sorts as 0.
        var (key, bits) = (new byte[ScoreBytes + entry.Name.Length], entry.Score == 0 ? 0 : BitConverter.DoubleToInt64Bits(entry.Score));
        BinaryPrimitives.WriteInt64BigEndian(key, bits < 0 ? ~bits : bits ^ long.MinValue);
        entry.Name.Span.CopyTo(key.AsSpan(ScoreBytes));
        return new(key);
    }

    private static ReadOnlyMemory<byte> Checked(ReadOnlyMemory<byte> bytes, int least) =>
        bytes.Length >= least ? bytes : throw CollectionFormat.Damaged();

    private Entry NamedOf(Entry stored) =>
        new(Checked(stored.Name, HashBytes)[HashBytes..], Checked(stored.Value, Type == KeyType.ZSet ? ScoreBytes : 0));

    private Entry EntryOf(Entry stored)
    {
        if (Type != KeyType.ZSet) return Type == KeyType.List ? new(stored.Value) : NamedOf(stored);
        var bits = BinaryPrimitives.ReadInt64BigEndian(Checked(stored.Name, ScoreBytes).Span);
        return Entry.Scored(stored.Name[ScoreBytes..], BitConverter.Int64BitsToDouble(bits < 0 ? bits ^ long.MinValue : ~bits));
    }

    private void RemoveNames(Entry[] entries)
    {
        Expect(entries.Select(static entry => entry.Name));
        foreach (var entry in entries)
        {
            var (index, found) = _byName.Seek(KeyOf(entry.Name.Span));
            _byName.RemoveRange(found is null ? throw CollectionFormat.Damaged() : index, 1);
        }
    }

    /// <summary>Refuses before anything is fetched what would be refused afterwards.</summary>
    private void Require(long neededBytes)
    {
        if (neededBytes == 0) return;
        Budget.CheckPages(neededBytes);
        throw new PagesNeededException();
    }

    private byte[] Encode(bool isCopy)
    {
        var writer = new TreeWriter(_pages);
        var roots = Array.ConvertAll(Trees, tree => tree.Settle(writer, isCopy));
        return writer.NeedsPages ? throw new PagesNeededException() : HeadOf(roots, new(isCopy ? _pages.Read : _pages.Inline));
    }
}

// A copy-on-write B+ tree whose links count their entries, so that an entry is found by its key or by its index. As in a Bε tree, a link
// also buffers edits of its subtree, so that one write of a page serves many. These invariants hold:
//
// 1. All leaves are at one depth. The entries of a tree with keys are in their order. A subtree that edits have emptied may stay a while.
// 2. A command changes only nodes that it has made. So the root from before it is the tree from before it.
// 3. The nodes in memory are the present tree, and so is the stored root with the log of edits. Either may be stored (see TreeWriter).
// 4. A long removal reads only the nodes at the two ends of its range. It ends the log.
using System.Buffers;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>Members that read throw <see cref="PagesNeededException"/>. After that, an edit must be rolled back.</summary>
/// <param name="root">Null for an empty tree.</param>
/// <param name="pages">Its stored nodes.</param>
internal sealed class CountedTree(TreeLink? root, TreePages pages)
{
    public const int MaxCount = 100_000_000;

    /// <summary>Nodes in memory are split only to bound the cost of an edit.</summary>
    private const int MaxLength = 512;

    private const int MaxLoggedRemovals = 256;

    /// <summary>With more edits than this for each changed leaf, to write those leaves costs less than to hand the edits down.</summary>
    private const int DenseEdits = 16;

    private readonly List<TreeEdit> _log = [];
    private readonly TreeLink? _stored = root;
    private (TreeLink? Root, int Logged, bool IsLogEnded) _committed = (root, 0, false);
    private bool _isLogEnded;
    private int _edit = 1;

    /// <summary>The leaf that was read last, and the index of its first entry.</summary>
    private (TreeNode? Leaf, int Start) _finger;

    public TreeLink? Root { get; private set; } = root;

    public int Count => Root?.Count ?? 0;

    public Entry this[int index]
    {
        get
        {
            if (_finger is ({ } last, var start) && index >= start && index < start + last.Length) return last.Entries[index - start];
            var (node, rest) = (pages.Get(Root!.Value), index);
            while (node.Level > 0) node = Child(node, node.ChildAt(ref rest)) ?? throw new PagesNeededException();
            _finger = (node, index - rest);
            return node.Entries[rest];
        }
    }

    /// <summary>The index of the first entry whose key is not lower, and that entry if it has the key.</summary>
    public (int Index, Entry? Found) Seek(ReadOnlySpan<byte> key) => TrySeek(key) ?? throw new PagesNeededException();

    /// <summary>The same; null if a page is needed.</summary>
    public (int Index, Entry? Found)? TrySeek(ReadOnlySpan<byte> key)
    {
        if (Root is not { } top) return (0, null);
        var (node, rest) = (pages.Find(top), 0);
        while (node is { Level: > 0 }) node = Child(node, node.ChildFor(key, ref rest));
        if (node is null) return null;
        var (start, place) = (-rest, PlaceIn(node, key));
        _finger = (node, start);
        return (start + place, place < node.Length && node.Entries[place].Name.Span.SequenceEqual(key) ? node.Entries[place] : null);
    }

    /// <summary>Notes the pages that a range of entries needs, and returns the bytes of the entries in and below them.</summary>
    public long Expect(int start, int count) => count > 0 ? Expect(Root!.Value, start, start + count) : 0;

    /// <summary>The same for all its pages, which include those of emptied subtrees.</summary>
    public long ExpectAll() => Root is { } top ? ExpectAll(top) : 0;

    /// <summary>Whether the pages of all entries are at hand.</summary>
    public bool IsAtHand() => Root is not { } top || IsAtHand(top);

    /// <summary>At an index, or else at the place of its key, which no entry may have.</summary>
    public void Insert(int? index, Entry entry)
    {
        var at = index ?? Seek(entry.Name.Span).Index;
        var (left, right) = Insert(Root ?? new TreeNode(0).LinkFrom(default), at, entry);
        Root = right is { } split ? new TreeNode(left.Changed!.Level + 1) { Edit = _edit, Links = [left, split] }.LinkFrom(default) : left;
        _finger = default;
        _log.Add(new(at, RemovedBytes: 0, entry));
    }

    public void RemoveRange(int start, int count)
    {
        if (count == 0) return;
        _isLogEnded |= count > MaxLoggedRemovals || count == Count;
        if (!_isLogEnded && Expect(start, count) > 0) throw new PagesNeededException();
        for (var i = 0; i < count && !_isLogEnded; i++) _log.Add(new(start, TreeNode.BytesOf(this[start + i])));
        _finger = default;
        Root = count == Count ? null : Remove(Root!.Value, start, start + count);
    }

    /// <summary>Tells whether there were edits.</summary>
    public bool Commit()
    {
        var isEdited = Root != _committed.Root;
        (_committed, _edit) = ((Root, _log.Count, _isLogEnded), _edit + 1);
        return isEdited;
    }

    public void RollBack()
    {
        _log.RemoveRange(_committed.Logged, _log.Count - _committed.Logged);
        (Root, _isLogEnded, _finger, _edit) = (_committed.Root, _committed.IsLogEnded, default, _edit + 1);
    }

    /// <summary>The root of a tree that has entries, as it is to be stored. Its changed nodes become pages.</summary>
    /// <param name="writer">Gives it its shape.</param>
    /// <param name="isCopy">Whether only the pages of the present tree go along. The stored one may have more.</param>
    public TreeLink Settle(TreeWriter writer, bool isCopy)
    {
        var top = Root!.Value;
        if (top.Changed is null) return top;
        if (isCopy || _isLogEnded || _stored is not { } stored || _log.Count > DenseEdits * ChangedLeaves(top)) return writer.Settle(top);
        var edits = new ArrayBufferWriter<byte>();
        edits.Write(stored.Edits.Span);
        foreach (var edit in _log) edit.WriteTo(edits);
        return writer.Settle(stored with { Count = top.Count, Size = top.Size, Edits = edits.WrittenMemory });
    }

    private static long ChangedLeaves(TreeLink link) =>
        link.Changed is not { } node ? 0 : node.Level == 0 ? 1 : node.Links.Sum(ChangedLeaves);

    private static int PlaceIn(TreeNode leaf, ReadOnlySpan<byte> key)
    {
        var low = 0;
        for (var high = leaf.Length; low < high;)
        {
            var middle = (low + high) / 2;
            if (leaf.Entries[middle].Name.Span.SequenceCompareTo(key) < 0) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private TreeNode? Child(TreeNode node, int index) =>
        pages.Find(node.Links[index]) is var child && child?.Level is { } level && level != node.Level - 1
            ? throw CollectionFormat.Damaged()
            : child;

    private bool IsAtHand(TreeLink link) => link.Count == 0 || (pages.Peek(link) is { } node && node.Links.TrueForAll(IsAtHand));

    private long ExpectAll(TreeLink link) => pages.Find(link) is { } node ? node.Links.Sum(ExpectAll) : link.Size + 1;

    private long Expect(TreeLink link, int start, int end)
    {
        if (pages.Find(link) is not { } node)
            return (long)((double)link.Size * (Math.Min(end, link.Count) - Math.Max(start, 0)) / link.Count) + 1;
        var bytes = 0L;
        foreach (var child in node.Links)
        {
            if (start < child.Count && end > 0 && child.Count > 0) bytes += Expect(child, start, end);
            (start, end) = (start - child.Count, end - child.Count);
        }

        return bytes;
    }

    private TreeNode Edited(TreeLink link) => pages.Get(link) is var node && node.Edit == _edit ? node : node.Copy(_edit, 0, node.Length);

    private (TreeLink Left, TreeLink? Right) Insert(TreeLink link, int index, Entry entry)
    {
        var node = Edited(link);
        if (node.Level == 0)
        {
            node.Entries.Insert(index, entry);
        }
        else
        {
            var child = node.ChildFor(entry, ref index);
            if (Child(node, child) is null) throw new PagesNeededException();
            (node.Links[child], var right) = Insert(node.Links[child], index, entry);
            if (right is { } split) node.Links.Insert(child + 1, split);
        }

        if (node.Length <= MaxLength) return (node.LinkFrom(link.From), null);
        var cut = node.Length / 2;
        return (node.Copy(_edit, 0, cut).LinkFrom(link.From), node.Copy(_edit, cut, node.Length - cut).LinkFrom(node.FromOf(cut)));
    }

    /// <summary>The range leaves some entry of the subtree.</summary>
    private TreeLink Remove(TreeLink link, int start, int end)
    {
        var (node, kept) = (Edited(link), 0);
        if (node.Level == 0) node.Entries.RemoveRange(Math.Max(start, 0), Math.Min(end, node.Length) - Math.Max(start, 0));
        for (var i = 0; i < node.Links.Count; i++)
        {
            var child = node.Links[i];
            if (start >= child.Count || end <= 0) node.Links[kept++] = child;
            else if (child.Count > 0 && (start > 0 || end < child.Count)) node.Links[kept++] = Remove(child, start, end);
            (start, end) = (start - child.Count, end - child.Count);
        }

        node.Links.RemoveRange(kept, node.Links.Count - kept);
        return node.LinkFrom(link.From);
    }
}

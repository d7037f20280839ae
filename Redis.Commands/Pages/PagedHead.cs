using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;
using static OrleansKv.Redis.Commands.Values.CollectionFormat;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>
/// The value of a large collection's key: the roots of its trees, and the pages that are not stored under keys of their own. All children
/// of a stored page are stored. So one write of the head commits a change, and a transaction needs to know nothing of pages.
/// </summary>
/// <param name="Roots">One, or two for a sorted set.</param>
/// <param name="Inline">The pages in the head.</param>
internal sealed record PagedHead(TreeLink[] Roots, Dictionary<PageId, byte[]> Inline)
{
    /// <summary>Beyond so many bytes, the pages leave the head. A few are not worth a round of their own.</summary>
    public const int MaxInlineBytes = 8 << 10;

    /// <summary>A root changes with each write, and so stays in the head.</summary>
    private const int MaxRootBytes = 32 << 10;

    private const byte Format = 2;

    /// <summary>The bytes of all entries.</summary>
    public long Size => Roots[0].Size;

    /// <summary>As one value it has at least so many bytes: an entry of a page has a hash and a length more.</summary>
    public long LeastFlatSize => Size - (6L * Roots[0].Count);

    public static bool Is(ReadOnlySpan<byte> value, string? mediaType) => value is [Format, ..] && TypeOf(mediaType) != KeyType.String;

    /// <summary>Null if the value is no head, or a damaged one.</summary>
    public static PagedHead? Find(byte[] value, string? mediaType)
    {
        try
        {
            return Is(value, mediaType) ? Read(value) : null;
        }
        catch (CommandException)
        {
            return null;
        }
    }

    /// <exception cref="CommandException">The value is damaged.</exception>
    public static PagedHead Read(byte[] value)
    {
        var head = value is [Format, 1 or 2, ..] ? new PagedHead(new TreeLink[value[1]], []) : throw Damaged();
        var at = 2;
        foreach (ref var root in head.Roots.AsSpan()) root = TreeLink.Read(value, ref at);
        while (at < value.Length)
            head.Inline[PageId.Read(Take(value, PageId.Bytes, ref at).Span)] = Take(value, ReadLength(value, ref at), ref at).ToArray();
        return head;
    }

    /// <summary>The <see cref="Size"/> of a value that is a head, without reading its pages. A damaged one has its length.</summary>
    public static long SizeOf(byte[] value)
    {
        var at = 2;
        try
        {
            return TreeLink.Read(value, ref at).Size;
        }
        catch (CommandException)
        {
            return value.Length;
        }
    }

    /// <summary>The children of a page, and whether they are leaves. None for a leaf, or a damaged page.</summary>
    public static (IEnumerable<PageId> Ids, bool AreLeaves) ChildrenOf(byte[] page)
    {
        try
        {
            return page is [> 0, ..] ? (TreeNode.Read(page).Links.Select(static link => link.Id), page[0] == 1) : ([], true);
        }
        catch (CommandException)
        {
            return ([], true);
        }
    }

    /// <summary>Those of some pages that the head leads to, through its own pages and these. Children come before their parents.</summary>
    public OrderedDictionary<PageId, byte[]> Reachable(IReadOnlyDictionary<PageId, byte[]> pages)
    {
        var (found, seen) = (new OrderedDictionary<PageId, byte[]>(), new HashSet<PageId>());
        foreach (var root in Roots) Visit(root.Id, TreeNode.MaxLevel);
        return found;

        void Visit(PageId id, int depth)
        {
            if ((pages.GetValueOrDefault(id) ?? Inline.GetValueOrDefault(id)) is not { } page || depth < 0 || !seen.Add(id)) return;
            foreach (var child in ChildrenOf(page).Ids) Visit(child, depth - 1);
            if (pages.ContainsKey(id)) found.Add(id, page);
        }
    }

    /// <summary>The head without its pages, and those, if it has too many. They must be stored before it is.</summary>
    public (PagedHead Head, List<KeyValuePair<PageId, byte[]>> Pages)? Spill()
    {
        var stays = Inline.ToLookup(page => page.Value.Length <= MaxRootBytes && Array.Exists(Roots, root => root.Id == page.Key));
        if (stays[false].Sum(static page => (long)page.Value.Length) <= MaxInlineBytes) return null;
        return (this with { Inline = new(stays[true]) }, [.. stays[false]]);
    }

    public byte[] Write()
    {
        var pages = Inline.Values.Sum(static page => (long)PageId.Bytes + SizeOfLength(page.Length) + page.Length);
        var value = new byte[2 + Roots.Sum(static root => root.Bytes) + pages];
        (value[0], value[1]) = (Format, (byte)Roots.Length);
        var rest = value.AsSpan(2);
        foreach (var root in Roots) rest = root.WriteTo(rest);
        foreach (var (id, page) in Inline) rest = TreeNode.Write(id.WriteTo(rest), page);
        return value;
    }
}

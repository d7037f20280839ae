using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>
/// Gives a changed tree the shape in which it is stored. A node with too many edits hands the longest runs of them to their children, and
/// nodes are split, joined and dropped. Nothing here changes an entry, so whatever cannot be done now is left to a later write.
/// </summary>
internal sealed class TreeWriter(TreePages pages)
{
    public const int LeafBytes = 4_096;

    private const int MaxLinks = 32;

    /// <summary>For the edits of all links of a node, and for their separators. One link may have a third of it.</summary>
    private const int BufferBytes = 12 << 10;

    /// <summary>A child that is due for its edits was not at hand. Its page is noted as needed.</summary>
    public bool NeedsPages { get; private set; }

    /// <summary>The root of a tree with full pages, of one or more entries in their order.</summary>
    public static TreeLink Build(List<Entry> entries) => RootOf(Split(new TreeNode(0) { Entries = new(entries) }, default));

    public TreeLink Settle(TreeLink root)
    {
        var top = RootOf(Settle(root, pages.Get(root)));
        while (top.Changed is { Links: [var only] }) top = only with { From = default };
        return top;
    }

    private static TreeLink RootOf(List<TreeLink> links)
    {
        while (links.Count > 1) links = Split(new TreeNode(links[0].Changed!.Level + 1) { Links = links }, default);
        return links[0];
    }

    /// <summary>How much of a page a node fills, apart from its edits.</summary>
    private static double FillOf(TreeNode node, int index) => node.Level == 0
        ? (double)node.Entries.BytesAt(index) / LeafBytes
        : Math.Min(0.5, Math.Max(1.0 / MaxLinks, (double)node.Links[index].From.Length / BufferBytes));

    private static double FillOf(TreeNode node)
    {
        if (node.Level == 0) return (double)node.Entries.Bytes / LeafBytes;
        var fill = 0.0;
        for (var i = 0; i < node.Length; i++) fill += FillOf(node, i);
        return fill;
    }

    /// <summary>Into parts of about equal size. Each has an entry, and all but the last of a higher level have two links.</summary>
    private static List<TreeLink> Split(TreeNode node, ReadOnlyMemory<byte> from)
    {
        var (parts, total, filled) = (new List<TreeLink>(), FillOf(node), 0.0);
        var share = total / Math.Ceiling(total);
        for (var (start, end) = (0, 0); start < node.Length; start = end)
        {
            var goal = Math.Max(filled, parts.Count * share) + share;
            while (end < node.Length && (end - start < (node.Level == 0 ? 1 : 2) || filled + (FillOf(node, end) / 2) < goal))
                filled += FillOf(node, end++);
            parts.Add(node.Copy(edit: 0, start, end - start).LinkFrom(start == 0 ? from : node.FromOf(start)));
        }

        return parts;
    }

    private List<TreeLink> Settle(TreeLink link, TreeNode node)
    {
        if (node.Level == 0) return Split(node, link.From);
        var children = node.Links.FindAll(static child => child.Count > 0);
        var (isDue, buffered) = (new bool[children.Count], children.Sum(static child => (long)child.Edits.Length));
        foreach (var (i, child) in children.Index().OrderByDescending(static each => each.Item.Edits.Length))
        {
            if (buffered <= BufferBytes && child.Edits.Length <= BufferBytes / 3) break;
            (isDue[i], buffered) = (true, buffered - child.Edits.Length);
        }

        var links = new List<TreeLink>(children.Count + 1);
        foreach (var (i, child) in children.Index())
        {
            if ((child.Changed ?? (isDue[i] ? Find(child, node, isNeeded: true) : null)) is { } below) links.AddRange(Settle(child, below));
            else links.Add(child);
        }

        var settled = new TreeNode(node.Level) { Links = links };
        for (var i = 0; i < links.Count; i++)
            if (links[i].Changed is { } small && FillOf(small) < 0.25 && (TryJoin(settled, i - 1) || TryJoin(settled, i))) i--;
        return Split(settled, link.From);
    }

    /// <summary>Null also for a page that is missing or damaged, or past the budget. The commands have succeeded without it.</summary>
    private TreeNode? Find(TreeLink link, TreeNode parent, bool isNeeded)
    {
        try
        {
            var node = isNeeded ? pages.Find(link) : pages.Peek(link);
            NeedsPages |= isNeeded && node is null;
            return node?.Level == parent.Level - 1 ? node : null;
        }
        catch (CommandException)
        {
            return null;
        }
    }

    /// <summary>Joins a child and the next, if both are at hand and leave room in one page.</summary>
    private bool TryJoin(TreeNode parent, int first)
    {
        if (first < 0 || first + 1 == parent.Length) return false;
        var (left, right) = (Find(parent.Links[first], parent, isNeeded: false), Find(parent.Links[first + 1], parent, isNeeded: false));
        if (left is null || right is null || FillOf(left) + FillOf(right) > 0.75) return false;
        var (joined, boundary) = (left.Copy(edit: 0, 0, left.Length), parent.Links[first + 1].From);
        for (var i = 0; right.Level == 0 && i < right.Length; i++) joined.Entries.Insert(joined.Length, right.Entries[i]);
        joined.Links.AddRange(right.Links.Select((link, i) => i == 0 ? link with { From = boundary } : link));
        parent.Links[first] = joined.LinkFrom(parent.Links[first].From);
        parent.Links.RemoveAt(first + 1);
        return true;
    }
}

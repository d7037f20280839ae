using OrleansKv.Redis.Commands.Text;
using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Commands.Pages;

/// <summary>Turns the links of one collection into nodes, and notes the pages that are not at hand.</summary>
/// <param name="inline">The pages in the collection's head.</param>
/// <param name="source">The others; null if none can be had.</param>
/// <param name="budget">Bounds the bytes that a batch reads.</param>
internal sealed class TreePages(Dictionary<PageId, byte[]> inline, PageSource? source, Budget budget)
{
    public const string Absent = "ERR a page of this collection is missing; restore the key, or replace it with SET or DEL";

    private readonly Dictionary<PageId, byte[]> _read = [];

    /// <summary>Links that are read again have the same edits in the same memory, so they find their node.</summary>
    private readonly Dictionary<TreeLink, TreeNode> _nodes = [];

    public Dictionary<PageId, byte[]> Inline => inline;

    /// <summary>All pages that were turned into nodes.</summary>
    public Dictionary<PageId, byte[]> Read => _read;

    /// <summary>A link's node, after the link's edits; null if its page is not at hand.</summary>
    public TreeNode? Peek(TreeLink link)
    {
        if (link.Changed is { } changed) return changed;
        if (_nodes.TryGetValue(link, out var node)) return node;
        if ((inline.GetValueOrDefault(link.Id) ?? source?.Find(link.Id)) is not { } page) return null;
        if (!_read.ContainsKey(link.Id)) budget.SpendOnPages(page.Length);
        (node = TreeNode.Read(_read[link.Id] = page)).Apply(link.Edits);
        return node.LinkFrom(default).Count == link.Count ? _nodes[link] = node : throw CollectionFormat.Damaged();
    }

    /// <summary>The same, but notes a page that is not at hand.</summary>
    public TreeNode? Find(TreeLink link)
    {
        if (Peek(link) is { } node) return node;
        if (source?.IsAbsent(link.Id) == true) throw new CommandException(Absent);
        // What earlier runs have fetched counts too, so that reruns end.
        if (source?.IsFull == true) budget.CheckPages(long.MaxValue);
        source?.Needed.Add(link.Id);
        return null;
    }

    /// <exception cref="PagesNeededException">It is not at hand.</exception>
    public TreeNode Get(TreeLink link) => Find(link) ?? throw new PagesNeededException();
}

using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Finds the pages that a head leads to. Parents name their children, so it reads no leaves.</summary>
internal static class PageWalk
{
    /// <summary>So many pages are read or written at once. They share messages and syncs.</summary>
    public const int AtOnce = 256;

    /// <summary>
    /// Those that the head does not hold itself, and all below them. Equal parts of a list share a page, so the head may hold one of the
    /// latter too. Null if a page that has children cannot be read.
    /// </summary>
    public static async Task<HashSet<PageId>?> StoredPagesAsync(PagedHead head, Func<PageId, ValueTask<byte[]?>> read)
    {
        var found = head.Roots.Select(root => (root.Id, IsStored: !head.Inline.ContainsKey(root.Id))).ToHashSet();
        for (var level = found.ToList(); level.Count > 0;)
        {
            var next = new List<(PageId Id, bool IsStored)>();
            foreach (var some in level.Chunk(AtOnce))
            {
                foreach (var (parent, page) in some.Zip(await Task.WhenAll(some.Select(each => ReadAsync(each.Id)))))
                {
                    if (page is null) return null;
                    var (children, areLeaves) = PagedHead.ChildrenOf(page);
                    foreach (var child in children.Select(id => (id, parent.IsStored || !head.Inline.ContainsKey(id))))
                        if (found.Add(child) && !areLeaves) next.Add(child);
                }
            }

            level = next;
        }

        return [.. found.Where(static page => page.IsStored).Select(static page => page.Id)];

        async Task<byte[]?> ReadAsync(PageId id) => head.Inline.GetValueOrDefault(id) ?? await read(id);
    }
}

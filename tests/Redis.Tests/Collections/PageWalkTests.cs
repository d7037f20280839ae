using OrleansKv.Coordination.Consensus;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Redis.Collections;

public sealed class PageWalkTests
{
    private readonly Dictionary<PageId, byte[]> _pages = [];

    [Fact]
    public async Task A_page_of_the_head_stays_in_use_if_a_stored_page_shares_it()
    {
        var (shared, own) = (Leaf(1), Leaf(2));
        var (stored, inline) = (Parent(1, shared), Parent(1, shared, own));
        var root = Parent(2, stored, inline);
        var head = new PagedHead([root], new(_pages.Where(page => page.Key != stored.Id)));

        var used = await PageWalk.StoredPagesAsync(head, id => ValueTask.FromResult<byte[]?>(_pages[id]));

        Assert.Equal([stored.Id, shared.Id], used!);
    }

    private TreeLink Leaf(byte element) => Keep(new(0) { Entries = new([new(default, new[] { element })]) });

    private TreeLink Parent(int level, params TreeLink[] children) => Keep(new(level) { Links = [.. children] });

    private TreeLink Keep(TreeNode node)
    {
        var page = node.Write(static _ => default);
        _pages[PageId.Of(page)] = page;
        return node.LinkFrom(default) with { Id = PageId.Of(page), Changed = null };
    }
}

using System.Runtime.InteropServices;
using OrleansKv.Redis.Commands.Pages;

namespace OrleansKv.Primitives.Consensus;

/// <summary>The pages that leave the head of a large collection during a batch. The proposer stores them before it proposes.</summary>
internal sealed partial class Register
{
    private Dictionary<PageId, byte[]>? _spilled;

    /// <summary>The heads that reads of the batch have been given. Their readers will ask for the pages.</summary>
    private List<ValueContent>? _shown;

    /// <summary>Set in a transaction's copy of the state.</summary>
    private Register? _whole;

    /// <summary>The pages for the next operation's commands.</summary>
    public PageSource? Pages { get; set; }

    /// <summary>Whether the value or a staged one is a large collection.</summary>
    public bool IsPaged => PageNames.IsHead(_content) || PageNames.IsHead(Notes.Intent?.Staged?.Content);

    public byte[]? FindSpilled(PageId id) => _spilled?.GetValueOrDefault(id);

    /// <summary>The spilled pages that are still in use; null for none. Later operations of the batch have replaced the others.</summary>
    public List<KeyValuePair<PageId, byte[]>>? PagesToStore() => _spilled is null ? null :
    [
        .. ((ValueContent?[])[_content, Notes.Intent?.Staged?.Content, .. _shown ?? []]).Select(PageNames.HeadOf).OfType<PagedHead>()
            .SelectMany(head => head.Reachable(_spilled)).DistinctBy(static page => page.Key),
    ];

    private ValueContent Show(ValueContent content)
    {
        if ((_whole ?? this) is { _spilled: not null } whole && PageNames.IsHead(content)) (whole._shown ??= []).Add(content);
        return content;
    }

    private ValueContent Spill(ValueContent content)
    {
        if (!CommandContext.MayPage || content.Value.Length <= PagedHead.MaxInlineBytes) return content;
        if (PageNames.HeadOf(content)?.Spill() is not var (head, pages)) return content;
        var spilled = (_whole ?? this)._spilled ??= [];
        foreach (var (id, page) in pages) spilled[id] = page;
        return ValueChecksum.Create(ImmutableCollectionsMarshal.AsImmutableArray(head.Write()), content.ContentType, content.ExpiresAt);
    }
}

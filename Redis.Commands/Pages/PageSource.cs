namespace OrleansKv.Redis.Commands.Pages;

/// <summary>
/// The stored pages of one key that a run has at hand. Commands do no I/O: a run that lacks pages notes them here, and ends with
/// <see cref="PagesNeededException"/>. Its caller fetches them, and runs it again.
/// </summary>
/// <param name="lookUp">Further pages that cost no wait, such as those of a cache.</param>
internal sealed class PageSource(Func<PageId, byte[]?>? lookUp = null)
{
    private readonly Dictionary<PageId, byte[]?> _held = [];

    public HashSet<PageId> Needed { get; } = [];

    public long HeldBytes { get; private set; }

    /// <summary>It holds more than a batch may read, so the next run ends without further pages.</summary>
    public bool IsFull => HeldBytes > Values.Budget.PageBytes;

    public bool HasAbsent => _held.ContainsValue(null);

    /// <summary>Notes a page that was fetched. Null says that the store lacks it.</summary>
    public void Add(PageId id, byte[]? page)
    {
        if (_held.TryAdd(id, page)) HeldBytes += page?.Length ?? 0;
        Needed.Remove(id);
    }

    /// <summary>What it finds stays for the next run, so that each run gets further whatever a cache drops.</summary>
    public byte[]? Find(PageId id)
    {
        if (!_held.TryGetValue(id, out var page) && (page = lookUp?.Invoke(id)) is not null) Add(id, page);
        return page;
    }

    public bool IsAbsent(PageId id) => _held.TryGetValue(id, out var page) && page is null;
}

/// <summary>A run has changed nothing, and needs the pages that its sources have noted.</summary>
internal sealed class PagesNeededException : Exception;

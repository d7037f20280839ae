using OrleansKv.Coordination;
using OrleansKv.Redis.Commands.Pages;
using OrleansKv.Replicas;

namespace OrleansKv.Redis.Listener.Transactions;

/// <summary>The node's way to the pages of large collections.</summary>
internal interface IPageStore
{
    /// <summary>The longest time that a transaction may ask for.</summary>
    TimeSpan LongestTimeout { get; }

    /// <summary>Bounds how many commands hold many pages at once.</summary>
    SemaphoreSlim LargeRuns { get; }

    /// <summary>Whether the collections of a bucket may be stored in pages.</summary>
    bool Allows(string bucket);

    PageSource SourceOf(ObjectKey key);

    /// <summary>Gives a source the pages that it needs.</summary>
    Task<RequestError?> FetchAsync(ObjectKey key, PageSource source);

    /// <summary>Stores pages ahead of their head.</summary>
    Task<RequestError?> StoreAsync(ObjectKey key, IEnumerable<KeyValuePair<PageId, byte[]>> pages);
}

/// <summary>
/// The pages of one batch on several keys, which it keeps from run to run. A batch that turns out to read or write many of them starts
/// again as a large one: with more time, and beside few others.
/// </summary>
internal sealed class JointPages(IPageStore store, Func<ScriptKey, ObjectKey> keyOf) : IDisposable
{
    /// <summary>So many pages are read or stored well within the time of a request.</summary>
    private const int SmallPages = 1_024;

    private readonly Dictionary<ScriptKey, PageSource> _sources = [];
    private int _fetched;
    private bool _isLarge;

    /// <summary>The last run was given up, and the next must follow <see cref="BecomeLargeAsync"/>.</summary>
    public bool MustBecomeLarge { get; private set; }

    public TimeSpan? Timeout => _isLarge ? store.LongestTimeout : null;

    /// <summary>Whether a run has met a page that is not stored. Without locks, its key may only have changed long since.</summary>
    public bool HasAbsent => _sources.Values.Any(static source => source.HasAbsent);

    public bool Allows(IEnumerable<ScriptKey> keys) => keys.All(key => store.Allows(keyOf(key).Bucket));

    public async Task BecomeLargeAsync()
    {
        await store.LargeRuns.WaitAsync();
        (_isLarge, MustBecomeLarge) = (true, false);
    }

    public StoredValue? WithPages(ScriptKey key, StoredValue? value)
    {
        if (value is not { IsPaged: true }) return value;
        if (!_sources.TryGetValue(key, out var source)) _sources[key] = source = store.SourceOf(keyOf(key));
        return value with { Pages = source };
    }

    public void Forget() => _sources.Clear();

    /// <summary>Fetches what the last run has lacked, unless that makes the batch large.</summary>
    public async Task<RequestError?> FetchAsync()
    {
        _fetched += _sources.Values.Sum(static source => source.Needed.Count);
        if (MustBecomeLarge = !_isLarge && _fetched > SmallPages) return null;
        foreach (var (key, source) in _sources)
            if (await store.FetchAsync(keyOf(key), source) is { } error) return error;
        return null;
    }

    /// <summary>
    /// Stores the pages of changed values that are too many for a transaction, unless that makes the batch large. Returns the changes
    /// without them, and for each whether it has such pages.
    /// </summary>
    public async Task<(RequestError? Error, List<(ScriptKey Key, StoredValue? Value, bool HasNewPages)> Changes)> SpillAsync(
        IReadOnlyList<(ScriptKey Key, StoredValue? Value)> changes, long maxBytes)
    {
        var left = changes.Select(static change => (change.Key, change.Value, HasNewPages: false)).ToList();
        if (changes.Sum(static change => change.Value?.Bytes.LongLength) <= maxBytes) return (null, left);
        var spills = changes.Select(static change => change.Value is { IsPaged: true } value ? PagedHead.Read(value.Bytes).Spill() : null)
            .ToList();
        if (MustBecomeLarge = !_isLarge && spills.Sum(static spill => spill?.Pages.Count) > SmallPages) return (null, left);
        foreach (var (i, (key, value)) in changes.Index())
        {
            if (spills[i] is not var (head, pages)) continue;
            if (await store.StoreAsync(keyOf(key), pages) is { } error) return (error, left);
            left[i] = (key, value! with { Bytes = head.Write() }, HasNewPages: true);
        }

        return (null, left);
    }

    public void Dispose()
    {
        if (_isLarge) store.LargeRuns.Release();
    }
}

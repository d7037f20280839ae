using OrleansKv.Access;
using OrleansKv.Catalog;

namespace OrleansKv.Upgrade;

/// <summary>
/// The access keys that this node has heard of, also those that were withdrawn. A key never changes but by being withdrawn: so what nodes
/// know can be joined in any order, and a withdrawn key stays withdrawn wherever that was heard.
/// </summary>
internal sealed class KnownKeys
{
    private ImmutableSortedDictionary<string, AccessKey> _keys =
        ImmutableSortedDictionary.Create<string, AccessKey>(StringComparer.Ordinal);

    /// <summary>Raised on any thread.</summary>
    public event Action? Changed;

    /// <summary>True since there has been a key. It stays so: a cluster does not fall open by what happens to its keys.</summary>
    public bool IsOn => !_keys.IsEmpty;

    /// <summary>All keys, by their ids.</summary>
    public ImmutableArray<AccessKey> All => [.. _keys.Values];

    /// <summary>Learns keys, and which of them were withdrawn; true when any of that is new.</summary>
    public bool Join(IEnumerable<AccessKey> known, DateTimeOffset now)
    {
        var news = known.ToList();
        var isNew = news.Count > 0 && ImmutableInterlocked.Update(ref _keys, keys => Joined(keys, news, now));
        if (isNew) Changed?.Invoke();
        return isNew;
    }

    /// <summary>What all nodes would know if they heard of a change.</summary>
    public ImmutableArray<AccessKey> With(AccessKey changed, DateTimeOffset now) => [.. Joined(_keys, [changed], now).Values];

    /// <summary>What others do not know who know no more than these.</summary>
    public ImmutableArray<AccessKey> Beyond(IEnumerable<AccessKey> known) =>
        [.. _keys.Values.ExceptBy(known.Select(Known), Known)];

    /// <summary>All that can be news of a key.</summary>
    private static (string Id, bool IsWithdrawn) Known(AccessKey key) => (key.Id, key.WithdrawnAt is not null);

    private static ImmutableSortedDictionary<string, AccessKey> Joined(
        ImmutableSortedDictionary<string, AccessKey> keys, IEnumerable<AccessKey> news, DateTimeOffset now)
    {
        var joined = keys.ToBuilder();
        foreach (var key in news)
        {
            if (!joined.TryGetValue(key.Id, out var known) || (known.WithdrawnAt is null && key.WithdrawnAt is not null))
                joined[key.Id] = key;
        }

        joined.RemoveRange(joined.Values.Where(key => key.ExpiresAt < now - CatalogRules.KeyMemory)
            .Select(static key => key.Id).ToList());
        return joined.ToImmutable();
    }
}

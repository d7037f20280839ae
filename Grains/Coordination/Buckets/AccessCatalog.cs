namespace OrleansKv.Access;

/// <summary>
/// The access keys that this node has heard of, also those that were withdrawn. A key never changes but by being withdrawn: so what nodes
/// know can be joined in any order, and a withdrawn key stays withdrawn wherever that was heard.
/// </summary>
internal sealed class AccessCatalog
{
    /// <summary>So long a key is remembered after its end, which all clocks have reached by then.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromDays(30);

    private ImmutableSortedDictionary<string, AccessKey> _keys =
        ImmutableSortedDictionary.Create<string, AccessKey>(StringComparer.Ordinal);

    /// <summary>True since there has been a key. It stays so: a cluster does not fall open by what happens to its keys.</summary>
    public bool IsOn => !_keys.IsEmpty;

    /// <summary>All keys, by their ids.</summary>
    public ImmutableArray<AccessKey> All => [.. _keys.Values];

    /// <summary>The key with a text, if it is in force; null for any other text.</summary>
    public AccessKey? Find(string text, DateTimeOffset now) =>
        text.Length <= AccessKeyText.MaxLength
        && _keys.TryGetValue(AccessKeyText.IdOf(text), out var key)
        && key.IsInForce(now) && AccessKeyText.AreEqual(key.Hash, AccessKeyText.HashOf(text)) ? key : null;

    /// <summary>Learns keys, and which of them were withdrawn; true when any of that is new.</summary>
    public bool Join(IEnumerable<AccessKey> known, DateTimeOffset now)
    {
        var news = known.ToList();
        return news.Count > 0
            && ImmutableInterlocked.Update(ref _keys, static (keys, news) => Joined(keys, news.news, news.now), (news, now));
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

        joined.RemoveRange(joined.Values.Where(key => key.ExpiresAt + Memory < now).Select(static key => key.Id).ToList());
        return joined.ToImmutable();
    }
}

using OrleansKv.Access;

namespace OrleansKv.Primitives.Catalog;

/// <summary>
/// How the catalog follows what the members say of themselves. Pure.
/// <list type="number">
/// <item>The feature level rises only to what every member allows, and never falls.</item>
/// <item>The change that reaches level 3 has the credentials of the members, so none of them is locked out by it.</item>
/// <item>From level 3 on, a configured key is in force exactly while a member has it, unless an administrator has withdrawn it.</item>
/// <item>Below level 3 no change has an entry or a field that a node of release 0.3.0 would drop.</item>
/// </list>
/// </summary>
internal static class MemberRules
{
    /// <summary>A new catalog has the highest level that the founders allow. One that is absent cannot hold it back.</summary>
    public static CatalogChange AsFirst(this CatalogChange change, IReadOnlyDictionary<string, NodeIntroduction> founders, int ownLevel)
    {
        if (change.Level is not null) return change;
        var level = founders.Values.Select(HighestLevel).Append(ownLevel).Min();
        var entries =
            from founder in founders.OrderBy(static each => each.Key, StringComparer.Ordinal)
            let said = founder.Value.Credentials
            where said is not null && level >= FeatureLevel.PeerProof
            select new MemberEntry(founder.Key, said.Fingerprint, said.ConfiguredKey?.Id);
        return change with { Level = level, Members = [.. entries] };
    }

    /// <param name="state">The catalog.</param>
    /// <param name="members">The nodes of the ring.</param>
    /// <param name="answers">What their present processes have said. A member without an answer keeps its entry.</param>
    /// <param name="stillRuns">Whether a node that has left the ring still serves clients. It keeps its entry for that long.</param>
    /// <param name="now">The time.</param>
    public static Ruling FollowMembers(
        this CatalogState state, IReadOnlyCollection<string> members, IReadOnlyDictionary<string, NodeIntroduction> answers,
        Func<string, bool> stillRuns, DateTimeOffset now)
    {
        var said = members.Where(node => answers.GetValueOrDefault(node)?.Credentials is not null)
            .Select(node => (Node: node, answers[node].Credentials!.Fingerprint, Key: answers[node].Credentials!.ConfiguredKey)).ToList();
        var level = Math.Max(state.Level, said.Count == members.Count ? members.Min(node => answers[node].HighestLevel()) : 0);
        var configured = said.Select(static each => each.Key).OfType<AccessKey>().DistinctBy(static key => key.Id);
        if (level < FeatureLevel.PeerProof)
        {
            AccessKey[] added = [.. configured.Where(key => !state.Keys.ContainsKey(key.Id)).Select(key => state.Storable(key))];
            return new(added.Length == 0 ? null : new() { Keys = added });
        }

        var entries = said.Select(static each => new MemberEntry(each.Node, each.Fingerprint, each.Key?.Id))
            .Where(entry => state.Members.GetValueOrDefault(entry.Node) != entry).ToList();
        var after = state.Apply(new CatalogChange { Members = [.. entries] }).Members;
        var held = members.Select(node => after.GetValueOrDefault(node)?.KeyId).ToHashSet();
        var retired = state.Keys.Values.Where(key => key is { IsConfigured: true, WithdrawnAt: null } && !held.Contains(key.Id))
            .Select(key => key.Withdrawn(now) with { IsRetired = true });
        // A former member must not outlast the rotation of its key.
        var gone = after.Keys.Except(members).Where(node => !stillRuns(node) || (after[node].KeyId is { } id && !held.Contains(id)));
        var change = new CatalogChange
        {
            Level = level > state.Level ? level : null,
            Members = [.. entries, .. gone.Select(static node => new MemberEntry(node))],
            Keys = [.. configured.Select(key => Updated(state.Keys.GetValueOrDefault(key.Id), key)).OfType<AccessKey>(), .. retired],
        };
        return new(change is { Level: null, Members: [], Keys: [] } ? null : change);
    }

    /// <summary>The keys that are in force because members have them in their settings.</summary>
    public static ImmutableArray<ConfiguredKeyView> ConfiguredKeys(this CatalogState state, IEnumerable<string> members) =>
    [
        .. from node in members.Order(StringComparer.Ordinal)
           let id = state.Members.GetValueOrDefault(node)?.KeyId
           where id is not null && state.Keys.GetValueOrDefault(id) is { WithdrawnAt: null }
           group node by id into nodes
           select new ConfiguredKeyView(nodes.Key!, [.. nodes]),
    ];

    /// <summary>A key as the catalog may have it at its level.</summary>
    public static AccessKey Storable(this CatalogState state, AccessKey key) =>
        state.Level < FeatureLevel.PeerProof ? key with { Fingerprint = null } : key;

    /// <summary>The highest level at which a node may run.</summary>
    private static int HighestLevel(this NodeIntroduction node) =>
        Math.Max(FeatureLevel.Catalog, Math.Min(node.ReleaseLevel, node.AllowedLevel));

    /// <summary>The catalog's new entry for a key that a member has configured; null if the present one stays.</summary>
    private static AccessKey? Updated(AccessKey? known, AccessKey configured) => known switch
    {
        null or { IsRetired: true } => configured with { Limits = known?.Limits },
        _ when known.Hash != configured.Hash => null,
        // It was restored from a backup of a cluster that had it configured.
        { IsConfigured: false } when known.MadeAt == configured.MadeAt => configured with { Limits = known.Limits },
        { Fingerprint: null } => known with { Fingerprint = configured.Fingerprint },
        _ => null,
    };
}

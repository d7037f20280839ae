using OrleansKv.Access;
using OrleansKv.Deletions;
using OrleansKv.Replication;

namespace OrleansKv.Primitives.Catalog;

/// <summary>One version of the cluster's metadata. Immutable: the same changes in the same order give the same state.</summary>
internal sealed record CatalogState
{
    public static CatalogState Empty { get; } = new();

    /// <inheritdoc cref="CatalogRecord.Cluster"/>
    public string Cluster { get; init; } = "";

    /// <summary>Drawn when a linked cluster starts on copies of all its stores, which may lack the original's last writes.</summary>
    public string? Branch { get; init; }

    public long Version { get; init; }

    /// <summary>The <see cref="FeatureLevel"/>; 0 before the first version.</summary>
    public int Level { get; init; }

    public ImmutableSortedDictionary<string, BucketEntry> Buckets { get; init; } = Map<BucketEntry>();

    /// <summary>By id. A withdrawn key stays, so that no node's configuration can add it again.</summary>
    public ImmutableSortedDictionary<string, AccessKey> Keys { get; init; } = Map<AccessKey>();

    public ImmutableSortedDictionary<string, MemberEntry> Members { get; init; } = Map<MemberEntry>();

    public ImmutableSortedDictionary<string, Deletion> Deletions { get; init; } = Map<Deletion>();

    /// <inheritdoc cref="DeletionTable.ForgottenUpTo"/>
    public long ForgottenUpTo { get; init; }

    public ImmutableSortedDictionary<string, LinkEntry> Links { get; init; } = Map<LinkEntry>();

    public ImmutableSortedDictionary<string, BucketCopy> Copies { get; init; } = Map<BucketCopy>();

    /// <summary>When the last complete backup began, in Unix milliseconds; 0 if there was none.</summary>
    public long LastBackup { get; init; }

    /// <summary>Until when the nodes keep a history for backups, in Unix milliseconds.</summary>
    public long HistoryUntil { get; init; }

    /// <summary>The marks of the latest restores that were begun, oldest first, from feature level 3 on; null for none.</summary>
    public string[]? Restores { get; init; }

    /// <summary>The entries that users have made.</summary>
    public int Count => Buckets.Count + Keys.Count + Deletions.Count + Links.Count + Copies.Count;

    public BucketEntry EntryOf(string bucket) => Buckets.GetValueOrDefault(bucket) ?? new(bucket);

    /// <summary>Whether the record is the next step, or a newer snapshot.</summary>
    public bool Takes(CatalogRecord record) =>
        record.Version > Version && (record.After == 0 || (record.After == Version && record.Cluster == Cluster));

    public CatalogState Apply(CatalogRecord record) => !Takes(record) ? this : CatalogChange.Read(record).Aggregate(
        (record.After == 0 ? Empty : this) with { Cluster = record.Cluster, Version = record.Version },
        static (state, change) => state.Apply(change));

    public CatalogState Apply(CatalogChange change)
    {
        var upTo = Math.Max(ForgottenUpTo, change.ForgottenUpTo);
        var deletions = upTo > ForgottenUpTo ? Deletions.Values.Concat(change.Deletions) : change.Deletions;
        return this with
        {
            Level = change.Level ?? Level,
            Branch = change.Branch ?? Branch,
            Buckets = Set(
                Buckets, change.Buckets, static each => each.Name,
                static each => each is { Properties: null, ReservedFor: null, WasPartitioned: false }),
            Keys = Set(Keys, change.Keys, static each => each.Id).RemoveRange(change.ForgottenKeys),
            Members = Set(Members, change.Members, static each => each.Node, static each => each.Fingerprint is null),
            Deletions = Set(Deletions, deletions, static each => each.Id, each => each.KnownSince() <= upTo),
            ForgottenUpTo = upTo,
            LastBackup = Math.Max(LastBackup, change.LastBackup),
            HistoryUntil = Math.Max(HistoryUntil, change.HistoryUntil),
            Restores = change.Restores ?? Restores,
            Links = Set(Links, change.Links, static each => each.Link.Name, static each => each.Link.Target is null),
            Copies = Set(Copies, change.Copies, static each => each.Bucket),
        };
    }

    public CatalogRecord Snapshot() => new(Cluster, 0, Version, CatalogChange.Write(new CatalogChange
    {
        Level = Level,
        Branch = Branch,
        Buckets = [.. Buckets.Values],
        Keys = [.. Keys.Values],
        Members = [.. Members.Values],
        Deletions = [.. Deletions.Values],
        ForgottenUpTo = ForgottenUpTo,
        LastBackup = LastBackup,
        HistoryUntil = HistoryUntil,
        Restores = Restores,
        Links = [.. Links.Values],
        Copies = [.. Copies.Values],
    }));

    private static ImmutableSortedDictionary<string, T> Map<T>() => ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);

    private static ImmutableSortedDictionary<string, T> Set<T>(
        ImmutableSortedDictionary<string, T> map, IEnumerable<T> entries, Func<T, string> nameOf, Func<T, bool>? isRemoved = null) =>
        entries.Aggregate(
            map, (next, each) => isRemoved?.Invoke(each) == true ? next.Remove(nameOf(each)) : next.SetItem(nameOf(each), each));
}

using OrleansKv.Services.SetAside;

namespace OrleansKv.Services.Backup;

/// <summary>Fits records to the catalog of a backup, which may be later than they are. Pure.</summary>
internal sealed class PointRecords
{
    private readonly CatalogState _catalog;
    private readonly BucketProperties _defaults;
    private readonly DeletionTable _deletions = new();

    public PointRecords(CatalogState catalog, BucketProperties defaults)
    {
        (_catalog, _defaults) = (catalog, defaults);
        _deletions.Learn([.. catalog.Deletions.Values], catalog.ForgottenUpTo);
    }

    /// <summary>The record as a restore can store it; null if it is of a bucket that was made later.</summary>
    public KeyVersions? Fit(KeyVersions record)
    {
        var entry = _catalog.Buckets.GetValueOrDefault(CellNames.OwnerOf(record.Key.Bucket));
        if (record.Set.IsRegister()) return entry?.Properties?.Kind().IsLinearizable == true ? record : null;
        if (CellNames.IsBucket(record.Key.Bucket)) return (entry?.Properties ?? _defaults).Type is not null ? record : null;
        return entry?.IsFenced() == true
            ? new KeyVersions((StrayWrites.BucketBeside(entry.Name), record.Key.Key), StoreCopyReader.WithOwnActors(record.Set))
            : record;
    }

    /// <summary>
    /// What the catalog's deletions leave of a record; null for nothing. The histories name such a key only once the nodes have swept it.
    /// </summary>
    public KeyVersions? Left(KeyVersions record) =>
        _deletions.Apply(record.Key, record.Set) is { IsNothing: false } set && !IsDeletedRegister(_deletions, record)
            ? new(record.Key, set)
            : null;

    public static bool IsDeletedRegister(DeletionTable deletions, KeyVersions held) => deletions.CutoffOf(held.Key) is > 0 and var cutoff
        && RegisterRecords.ProposalOf(held.Set)?.Written.UnixMilliseconds <= cutoff;
}

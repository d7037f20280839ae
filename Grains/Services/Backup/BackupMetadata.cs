using System.Text.Json;
using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Coordination;
using OrleansKv.Deletions;
using OrleansKv.Versioning;

namespace OrleansKv.Backup;

/// <summary>The newest catalog and deletions in the copies of one backup. A node that was down lacks what the others know.</summary>
internal sealed class BackupMetadata
{
    private static readonly Dot Author = new(new Actor(CatalogJournal.Name, 1), 1);

    public DeletionTable Deletions { get; } = new();

    public CatalogState Catalog { get; private set; } = CatalogState.Empty;

    /// <summary>False for a backup from before the catalog, which has the properties as objects.</summary>
    public bool HasCatalog => Catalog.Level >= FeatureLevel.Catalog;

    /// <summary>The catalog's properties in the form of such objects.</summary>
    public IEnumerable<KeyVersions> Properties =>
        from entry in Catalog.Buckets.Values
        where entry.Properties is not null
        let content = ValueChecksum.Create(BucketDocument.Write(entry.Properties!), "application/json")
        let set = new VersionSet(CausalContext.Empty.With(Author, new(entry.Written)), [new(Author, new(entry.Written), content)])
        select new KeyVersions((BucketLookup.ReservedBucket, entry.Name), set);

    public static bool Needs(string state) => state is DeletionRecord.Name or CatalogJournal.Name;

    /// <summary>Takes the states of one node, by their names.</summary>
    public void Learn(ILookup<string, ImmutableArray<byte>> states)
    {
        foreach (var json in states[DeletionRecord.Name])
            Deletions.Learn(JsonSerializer.Deserialize<DeletionRecord>(json.AsSpan())!.Deletions);
        Catalog = states[CatalogJournal.Name].Select(static json => JsonSerializer.Deserialize<CatalogJournal.Kept>(json.AsSpan())!.Record!)
            .OrderBy(static record => record.Version).Aggregate(Catalog, static (state, record) => state.Apply(record));
        Deletions.Learn([.. Catalog.Deletions.Values]);
    }
}

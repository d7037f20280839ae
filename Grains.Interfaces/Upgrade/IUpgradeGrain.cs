using OrleansKv.Catalog;

namespace OrleansKv.Upgrade;

/// <summary>Hands the metadata of feature level 1 to the catalog. Key: the node's name; pinned to it.</summary>
[Alias("kv.IUpgradeGrain")]
internal interface IUpgradeGrain : IGrainWithStringKey
{
    /// <summary>All that the node knows, as a snapshot. Null while it may still change something by the old protocols.</summary>
    [Alias("Export"), ResponseTimeout("00:01:00")]
    ValueTask<CatalogRecord?> ExportAsync();
}

namespace OrleansKv.Upgrade;

/// <summary>Hands the metadata of feature level 1 to the catalog. Key: the node's name; pinned to it.</summary>
[Alias("kv.IUpgradeGrain")]
internal interface IUpgradeGrain : IGrainWithStringKey
{
    /// <summary>All that the node has, as one change. That has a level if the store is whole. Null if the node has a catalog.</summary>
    [Alias("Export"), ResponseTimeout("00:01:00")]
    ValueTask<CatalogRecord?> ExportAsync();
}

using OrleansKv.Admission.Load;

namespace OrleansKv.Coordination.Catalog;

/// <summary>Log messages of the catalog: event ids 1900 to 1939.</summary>
internal static partial class CatalogLog
{
    [LoggerMessage(1900, LogLevel.Debug, "Node {Node} did not answer a call about the catalog: {Reason}")]
    public static partial void CatalogNotSynced(this ILogger logger, string node, string reason);

    [LoggerMessage(1902, LogLevel.Warning, "Background work on the catalog failed: {Reason}; the node tries again")]
    public static partial void CatalogWorkFailed(this ILogger logger, string reason);

    [LoggerMessage(
        1903, LogLevel.Warning,
        "This node took writes to bucket {Bucket} before it heard that the bucket's kind had changed. It moves them to bucket {Aside}")]
    public static partial void WritesSetAside(this ILogger logger, string bucket, string aside);

    [LoggerMessage(
        1905, LogLevel.Warning,
        "This node began a new cluster on an empty disk, and has now found its old one. It discards its unused catalog")]
    public static partial void FalseStart(this ILogger logger);

    [LoggerMessage(1907, LogLevel.Information, "All members allow it, so the cluster now has feature level {FeatureLevel}")]
    public static partial void LevelRaised(this ILogger logger, int featureLevel);

    [LoggerMessage(1920, LogLevel.Warning, "This node refuses requests that depend on the catalog. {Reason}")]
    public static partial void CatalogInDoubt(this ILogger logger, string reason);

    [LoggerMessage(1921, LogLevel.Information, "This node serves by its catalog again")]
    public static partial void CatalogDoubtEnded(this ILogger logger);
}

internal static class CatalogMetrics
{
    public static readonly KnownCounter SetAside = new(
        KvMetrics.Meter, "kv.catalog.set_aside", "{value}", "Values that were set aside because their bucket had changed its kind.");
}

using OrleansKv.Telemetry;

namespace OrleansKv.Replicas;

internal static class ReplicaMetrics
{
    public static readonly KnownCounter FailedMerges = new(
        KvMetrics.Meter, "kv.merges.failed", "{merge}",
        "Values that the application's own merge has thrown over, and that were kept as siblings.");
}

using OrleansKv.Admission.Load;
using OrleansKv.Storage.Index.Engines;

namespace OrleansKv.Replicas;

internal static class ReplicaMetrics
{
    public static readonly KnownCounter FailedMerges = new(
        KvMetrics.Meter, "kv.merges.failed", "{merge}",
        "Values that were kept as siblings because a custom merge threw an exception.");

    public static readonly NodeSources<NodeMemory> Memories = new();

    static ReplicaMetrics()
    {
        Show("kv.memory.used", "By", "The process's heap after the last full garbage collection.", static memory => memory.UsedBytes);
        Show("kv.memory.limit", "By", "The heap at which a node refuses new keys in memory.", static memory => memory.LimitBytes);
        Show("kv.memory.full", "{level}", "1: new keys from clients are refused. 2: from repair too.", static memory => (int)memory.Level);
        Show("kv.memory.index.used", "By", "Native memory of the process's indexes on disk.", static _ => RocksLibrary.UsedBytes);
        Show("kv.memory.index.limit", "By", "The native memory that those indexes may use.", static _ => IndexMemory.LimitBytes);
    }

    private static void Show(string name, string unit, string description, Func<NodeMemory, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(name, () => Memories.Measure(figure), unit, description);
}

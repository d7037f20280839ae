namespace OrleansKv.Storage.Log;

/// <summary>What a log store holds, and what it wrote since it was opened.</summary>
/// <param name="Segments">Segments, the one that is being filled included.</param>
/// <param name="DataBytes">Bytes of records in all segments, dead ones included.</param>
/// <param name="LiveBytes">Bytes of the newest record of each key.</param>
/// <param name="WrittenBytes">Bytes of records that were written, by compaction too.</param>
/// <param name="DamagedRecords">Records that were found damaged since the store was opened.</param>
/// <param name="CompactionBytes">Bytes of records that compaction has copied.</param>
internal sealed record LogStoreStatistics(
    int Segments, long DataBytes, long LiveBytes, long WrittenBytes, long DamagedRecords, long CompactionBytes);

/// <summary>The metrics of the log stores of this process, by node.</summary>
internal static class StoreMetrics
{
    internal static readonly NodeSources<LogNodeStore> Stores = new();

    static StoreMetrics()
    {
        Count("kv.store.written", "By", "Bytes of records appended to the log, by compaction too.", static store => store.WrittenBytes);
        Count("kv.store.compaction.written", "By", "Bytes of records that compaction copied.", static store => store.CompactionBytes);
        Count("kv.store.damaged", "{record}", "Records that were found damaged.", static store => store.DamagedRecords);
        Show("kv.store.live", "By", "Bytes of the newest record of each key.", static store => store.LiveBytes);
        Show("kv.store.data", "By", "Bytes of records in all segments, dead ones included.", static store => store.DataBytes);
        Show("kv.store.segments", "{segment}", "Segments of the log.", static store => store.Segments);
        KvMetrics.Meter.CreateObservableGauge(
            "kv.store.index.rebuilding", static () => Stores.Measure(static store => ((INodeStore)store).Index?.Damage is null ? 0 : 1),
            "{index}", "1 while a running node rebuilds its damaged index.");
        ShowDisk("kv.disk.free", "By", "Free space on the store's disk.", static disk => disk.FreeBytes);
        ShowDisk("kv.disk.reserve", "By", "The free space below which the node refuses new values.", static disk => disk.ReserveBytes);
        ShowDisk("kv.disk.full", "{level}", "1: new values from clients are refused. 2: from repair too.", static disk => (int)disk.Level);
    }

    private static void ShowDisk(string name, string unit, string description, Func<DiskReserve, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(name, () => Stores.Measure(store => figure(((INodeStore)store).Disk!)), unit, description);

    private static void Count(string name, string unit, string description, Func<LogStoreStatistics, long> figure) =>
        KvMetrics.Meter.CreateObservableCounter(name, () => Stores.Measure(store => figure(store.Statistics)), unit, description);

    private static void Show(string name, string unit, string description, Func<LogStoreStatistics, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(name, () => Stores.Measure(store => figure(store.Statistics)), unit, description);
}

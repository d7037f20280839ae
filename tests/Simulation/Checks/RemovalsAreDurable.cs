using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Checks;

/// <summary>
/// What <see cref="AcknowledgedByEnough"/> is for a put. A removal writes only the cells that it finds, so it is judged by those that it
/// must find. The counter or field has one client, who removes it again only if the last removal was sent once and acknowledged.
/// </summary>
internal sealed class RemovalsAreDurable : ICheck
{
    public string Name => "removals-are-durable";

    public string Promise =>
        "When the delete of a counter or of a map's field is acknowledged, W replicas have made durable the removal of each cell that an "
        + "acknowledged change had written before, whichever attempts they have it from.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var minted = history.Minted.Where(static version => version.Data is not null).ToLookup(static version => version.Data!.Number);
        var stored = history.Stored.ToLookup(static each => each.Key);
        foreach (var records in history.Data.GroupBy(static record => (record.Key, record.Field)))
        {
            var changes = new List<DataRecord>();
            foreach (var record in records)
            {
                if (record.Action is DataAction.Increment or DataAction.Add) changes.Add(record);
                if (record.Action is not (DataAction.Delete or DataAction.RemoveField)) continue;
                var cells = changes.Where(change => change.Done <= record.Started).SelectMany(CellsOf).Distinct().ToList();
                changes.Clear();
                var bucket = DataClients.Buckets[record.Key.Bucket];
                var needed = QuorumArithmetic.Resolve(bucket.W, bucket.N);
                foreach (var cell in cells.Where(cell => record.IsDone && !history.LostAQuorum(cell, bucket)))
                {
                    if (HoldersOf(record, cell) is var holders && holders < needed)
                        yield return (record.Done!.Value, $"{record} was acknowledged, and {holders} replicas had it, not {needed}");
                }
            }
        }

        // The attempts of an increment may have gone to several cells of a full counter, and it is not known which was acknowledged.
        IEnumerable<ObjectKey> CellsOf(DataRecord change) =>
            minted[change.Number].Select(static version => version.Key).Distinct().ToList() is [_] one ? one : [];

        // What a store refused, or a crash cut off, may be in the log all the same, and be there after the next start.
        int HoldersOf(DataRecord removal, ObjectKey cell) => stored[cell]
            .Where(each => each.Completed <= removal.Done || (each.Completed is null && each.At <= removal.Done && HasRestarted(each)))
            .Where(each => minted[removal.Number].Any(version => version.Key == cell && each.Set.Context.Contains(version.Dot)))
            .DistinctBy(static each => each.Node).Count();

        bool HasRestarted(StoredSet after) => history.Stored.Any(later => later.Node == after.Node && later.Life > after.Life);
    }
}

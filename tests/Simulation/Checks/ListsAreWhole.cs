using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>A list has each key once that was there all the time.</summary>
internal sealed class ListsAreWhole : ICheck
{
    public string Name => "lists-are-whole";

    public string Promise =>
        "A list of a bucket has no key twice, and each key once of which home replicas had acknowledged a write before it began, so many that any R of them include one, and that was never deleted and does not expire. What is missing is not judged where W home replicas lost their data; nor, where one replica is enough, if a node went by an older ring.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var list in history.Lists)
        {
            foreach (var twice in list.Keys.CountBy(static key => key).Where(static count => count.Value > 1))
                yield return (list.Ended, $"the list of {list.Bucket} that began at {list.Started} has {twice.Key} {twice.Value} times");
            var keys = list.Keys.ToHashSet(StringComparer.Ordinal);
            foreach (var lineage in lineages.All.Where(lineage => lineage.Key.Bucket == list.Bucket && !keys.Contains(lineage.Key.Key)))
            {
                if (WrittenBefore(history, lineage, list) is { } write)
                    yield return (list.Ended, $"the list of {list.Bucket} that began at {list.Started} lacks {lineage.Key.Key}, and {write.Needed} home replicas had acknowledged {write} {list.Started - write.Ended} earlier");
            }

            var unlisted = history.Data.Where(record => record.Key.Bucket == list.Bucket && !keys.Contains(record.Key.Key));
            foreach (var value in unlisted.GroupBy(static record => record.Key))
            {
                if (WrittenBefore(history, value, list) is { } write)
                    yield return (
                        list.Ended,
                        $"the list of {list.Bucket} that began at {list.Started} lacks {value.Key.Key}, and {write} had been acknowledged "
                        + $"{list.Started - write.Done} earlier");
            }
        }
    }

    /// <summary>An operation that made a value which merges by itself, and of which nothing was ever removed.</summary>
    private static DataRecord? WrittenBefore(History history, IGrouping<ObjectKey, DataRecord> value, KeyList list)
    {
        var bucket = history.Plan.DataBuckets[list.Bucket];
        if (bucket.Consistency != Consistency.Strong || history.LostAQuorum(value.Key, bucket)) return null;
        if (value.Any(static record => record.Action is DataAction.Remove or DataAction.RemoveField or DataAction.Delete)) return null;
        return value.FirstOrDefault(record => record.Action != DataAction.ReadCounter && record.Done <= list.Started);
    }

    private static Operation? WrittenBefore(History history, Lineage lineage, KeyList list)
    {
        if (lineage.Operations.Any(static operation => operation.Kind == OperationKind.Delete || operation.Lifetime is not null)) return null;
        var bucket = lineage.Final.Bucket;
        var replicas = QuorumArithmetic.Resolve(bucket.R, bucket.N);
        if (replicas == 1 && history.HadAnOlderRing) return null;
        return lineage.Acknowledged.FirstOrDefault(write =>
            write.Kind == OperationKind.Put && write.Ended <= list.Started && !write.IsSloppy && !lineage.MayBeLost(write) && QuorumArithmetic.Intersect(replicas, write.Needed, bucket.N) && lineage.OfAcknowledged(write).Any());
    }
}

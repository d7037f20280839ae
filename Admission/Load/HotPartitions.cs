using OrleansKv.Traffic;

namespace OrleansKv.Admission.Load;

/// <summary>Counts the partitions with most requests at this process, in the last 5 to 10 seconds. Safe for concurrent use.</summary>
internal sealed class HotPartitions(TimeProvider time)
{
    private const int Capacity = 64, Reported = 16;
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private FrequentItems<ObjectKey>? _now, _before;
    private long _since;

    /// <summary>The key is the partition's name.</summary>
    public void Note(ObjectKey partition)
    {
        lock (_lock)
        {
            Turn();
            (_now ??= new(Capacity)).Add(partition);
        }
    }

    /// <summary>Each rate is the least that the counts prove.</summary>
    public ImmutableArray<PartitionRate> Report()
    {
        lock (_lock)
        {
            Turn();
            var seconds = Math.Max(1, (time.GetElapsedTime(_since) + (_before is null ? default : Window)).TotalSeconds);
            return
            [
                .. (_now?.Top(Reported) ?? []).Concat(_before?.Top(Reported) ?? [])
                    .GroupBy(static each => each.Item, static each => each.Least)
                    .Select(counts => new PartitionRate(counts.Key.Bucket, counts.Key.Key, counts.Sum() / seconds)),
            ];
        }
    }

    private void Turn()
    {
        var age = time.GetElapsedTime(_since);
        if (age < Window && (_now ?? _before) is not null) return;
        (_before, _now, _since) = (age < 2 * Window ? _now : null, null, time.GetTimestamp());
    }
}

using OrleansKv.Simulation.Catalog;
using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Also through a node that has not heard that the bucket is linearizable. Nobody deletes these keys.</summary>
internal sealed class OneWinner : ICheck
{
    public string Name => "one-winner";

    public string Promise => "In a bucket that became linearizable, one create of a key succeeds at most, and later reads see it.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var seen = history.Catalog;
        foreach (var writes in seen.Writes.GroupBy(static write => write.Key))
        {
            if (seen.FinalBuckets.GetValueOrDefault(writes.Key.Bucket)?.Consistency != Consistency.Linearizable) continue;
            if (writes.Where(static write => write.Mode == WriteMode.IfAbsent).ToList() is [var first, var second, ..])
                yield return (second.Acknowledged, $"both {first} and {second} have won");
            foreach (var (_, started, revision) in seen.Reads.Where(read => read.Key == writes.Key))
            {
                if (writes.FirstOrDefault(write => write.Acknowledged < started && write.Revision > (revision ?? 0)) is { } missed)
                    yield return (started, $"a read has revision {revision ?? 0} after {missed}");
            }
        }
    }
}

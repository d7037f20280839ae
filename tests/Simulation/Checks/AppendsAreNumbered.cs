using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Partitions;

namespace OrleansKv.Simulation.Checks;

internal sealed class AppendsAreNumbered : ICheck
{
    public string Name => "appends-are-numbered";

    public string Promise => "An append counts at most once. Its numbers are its own, follow the expected one, and rise with real time.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        history.Partitions.Numbered().GroupBy(static each => each.Append.Prefix)
            .SelectMany(static partition => Judge([.. partition.OrderBy(static each => each.First)]));

    private static IEnumerable<(TimeSpan At, string Detail)> Judge(List<(PartitionWrite Append, long First)> appends)
    {
        var seen = new HashSet<PartitionWrite>();
        foreach (var (i, (append, first)) in appends.Index())
        {
            var (before, beforeFirst) = i == 0 ? default : appends[i - 1];
            var problem = append.IsNotDone ? "although it was not done"
                : !seen.Add(append) ? "and another one"
                : first < 1 ? "which is none"
                : append.Expect is { } expected && first != expected + 1 ? $"although it expected {expected} before it"
                : before is not null && beforeFirst + before.Values.Length > first ? $"which the append of {before.Values[0]} has too"
                : appends.Take(i).Any(lower => lower.Append.Start > append.End) ? "but a later append has a lower one"
                : null;
            if (problem is not null) yield return (append.Start, $"{append.Values[0]} has number {first} in {append.Prefix}, {problem}");
        }
    }
}

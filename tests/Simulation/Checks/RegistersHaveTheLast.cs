using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Registers have the value written last.</summary>
internal sealed class RegistersHaveTheLast : ICheck
{
    public string Name => "registers-have-the-last";

    public string Promise =>
        "In the end a register has a value that was written; and where clocks were right, the one that its only writer wrote last, or one "
        + "that it was still waiting for then. Not judged where one of its writes was not acknowledged, nor where W home replicas lost "
        + "their data.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var final in history.FinalData)
        {
            var writes = history.Data.Where(record => record.Key == final.Key && record.Action == DataAction.Assign).ToList();
            if (writes.Count == 0 || history.LostAQuorum(final.Key, history.Plan.DataBuckets[final.Key.Bucket])
                || writes.Any(static write => !write.IsDone))
                continue;
            var areClocksRight = history is { ClocksAhead.Ticks: 0, ClocksBehind.Ticks: 0 };
            // What was sent again while the last one was under way may have been written after it.
            var possible = areClocksRight ? writes.Where(write => write.Done > writes[^1].Started) : writes;
            if (possible.All(write => write.Text != final.Json))
                yield return (
                    writes[^1].Ended!.Value, $"{final.Key.Bucket}/{final.Key.Key} is '{final.Json}' in the end, after {writes[^1]}");
        }
    }
}

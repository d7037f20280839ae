using OrleansKv.Deletions;
using OrleansKv.Simulation.Deletions;
using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Writes within the clock skew of a deletion may go either way.</summary>
internal sealed class DeletionsHold : ICheck
{
    public string Name => "deletions-hold";

    public string Promise => "A deletion of many keys takes all earlier writes in its scope, also from the stores, and no other write.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var (seen, skew) = (history.Deletions, history.ClocksAhead + history.ClocksBehind);
        foreach (var read in seen.Reads)
        {
            var calls = seen.Calls.FindAll(call => call.Covers(read.Key));
            foreach (var write in seen.Writes.Where(write => write.Key == read.Key && write.Acknowledged < read.Started))
            {
                var isThere = (read.Bits & write.Bit) != 0;
                var taker = TakerOf(write, read.Started);
                if (isThere && taker is not null) yield return (read.Started, $"{write} is read after {taker}");
                if (!isThere && read.IsFinal && !calls.Exists(call => MayTake(call, write)))
                    yield return (read.Started, $"{write} is lost; the last deletion was {calls.LastOrDefault()}");
            }
        }
        foreach (var (key, count, started) in seen.Counts)
        {
            var left = seen.Writes.Count(write => write.Key == key && write.Started < started && TakerOf(write, started) is null);
            if (count > left) yield return (started, $"{key} shows {count} writes, but only {left} are not deleted");
        }
        foreach (var (node, key, written) in seen.Held)
        {
            if (seen.Calls.Find(call => call.Covers(key) && written <= call.Answer?.Cutoff) is { } taker)
                yield return (history.Healed, $"{node} still stores {key} after {taker}");
        }
        foreach (var drop in seen.Calls.Where(call => call.Answer?.Scope == DeletionScope.Bucket && call.Started > skew))
            if (seen.WithTtl.Contains(drop.Bucket)) yield return (history.Healed, $"the bucket has its properties after {drop}");

        DeletionCall? TakerOf(BitWrite write, TimeSpan before) => seen.Calls.Find(
            call => call.Covers(write.Key) && call.Answer is not null && write.Acknowledged + skew < call.Started && call.Ended < before);

        // A node that has missed a deletion has its increments judged in whole seconds, and loses those that it has summed up.
        bool MayTake(DeletionCall call, BitWrite write) => call.Bucket == DeletionWorkload.Counters
            ? history.Plan.ForgetsSoon || write.Started <= call.Ended + skew + TimeSpan.FromSeconds(call.Answer is null ? 1 : 0)
            : write.Started <= call.Ended + skew;
    }
}

using System.Text;
using OrleansKv.Simulation.Catalog;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Checks;

/// <summary>A write with w=1 may be lost with its node. A quorum can miss a change of kind only if a disk was lost.</summary>
internal sealed class KeptOrSetAside : ICheck
{
    public string Name => "kept-or-set-aside";

    public string Promise => "An acknowledged write is in its bucket. A plain one that missed a change of kind is set aside instead.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var seen = history.Catalog;
        foreach (var write in seen.Writes.Where(write => seen.FinalValues.ContainsKey(write.Key)))
        {
            var (values, revision, aside) = seen.FinalValues[write.Key];
            var (isKept, isAside) = (values.Contains(write.Value) || revision > write.Revision, aside.Contains(write.Value));
            var isStray = write.Revision is null
                && seen.FinalBuckets[write.Key.Bucket] is { Consistency: Consistency.Linearizable } or { Type: not null };
            var range = KeySpace.RangeOf(write.Key, seen.FinalBuckets[write.Key.Bucket].PartitionBy, history.Plan.Ring.KeyRanges);
            var problem = (isKept, isAside) switch
            {
                (true, true) => "is both in its bucket and set aside",
                (true, _) when isStray => "has entered a bucket of another kind",
                (_, true) when !isStray && CopiesOf(write).All(copy => copy.Range == range) =>
                    "is set aside, but belongs in its bucket",
                (_, true) when write.Mode != WriteMode.One && !MayHaveMissed(write) => "had a quorum, but is set aside",
                (false, false) when write is not { Mode: WriteMode.One, Revision: null }
                    || !WasOn(write, node => node == history.DeadNode || history.LostItsDisk(node)) => "is lost",
                _ => null,
            };
            if (problem is not null) yield return (write.Acknowledged, $"{write} {problem}");
        }

        // Its second copy was lost later. Or a node took its own strays, from before a restart, for proof that the bucket was in use.
        bool MayHaveMissed(RacingWrite write) => WasOn(write, history.LostItsDisk) && CopiesOf(write).Any(copy =>
            history.Faults.Any(fault => fault.Node == copy.Node && fault.At >= copy.At && FaultCatalog.Destructive.Contains(fault.Kind))
            || history.Stored.Any(stray => stray.Key.Bucket == copy.Key.Bucket && stray.Node == copy.Node && stray.Life < copy.Life
                && !stray.Set.IsRegister()));

        bool WasOn(RacingWrite write, Func<string, bool> isMeant) => CopiesOf(write).Any(copy => isMeant(copy.Node));

        IEnumerable<StoredSet> CopiesOf(RacingWrite write) => history.Stored.Where(stored => stored.Key == write.Key
            && stored.Set.Siblings.Any(each => Ascii.Equals(each.Content.Value.AsSpan(), write.Value)));
    }
}

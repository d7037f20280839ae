using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Checks;

/// <summary>
/// What <see cref="CompleteBeforeReads"/> is for a move. It looks at the stores, because reads find a key that lacks a copy, until a disk
/// is lost. Each key is written once, so any record of it has the write.
/// </summary>
internal sealed class RaisesAreComplete : ICheck
{
    public string Name => "raises-are-complete";

    public string Promise =>
        "When reads may count by a higher N, each added replica has made durable all strict writes from before the raise, and the new W "
        + "replicas all that were acknowledged since. Not judged where a home replica lost its data.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var written = history.RaisedWrites.Where(static write => write.Key.Bucket != Raises.RaiseWorkload.Sloppy)
            .ToDictionary(static write => write.Key, static write => write.At);
        return from stored in history.Stored
               where written.Count > 0 && !stored.Set.IsNothing && written.ContainsKey(OwnerOf(stored.Key))
               group stored by stored.Key into stores
               from problem in Judge(history, stores, written[OwnerOf(stores.Key)])
               select problem;
    }

    private static IEnumerable<(TimeSpan, string)> Judge(History history, IGrouping<ObjectKey, StoredSet> stores, TimeSpan acknowledged)
    {
        var (key, range) = (OwnerOf(stores.Key), KeySpace.RangeOf(stores.Key.Bucket, stores.Key.Key, history.Plan.Ring.KeyRanges));
        var raises = history.Rings.Where(each => each.Ring.State.Raise?.Buckets.ContainsKey(key.Bucket) == true)
            .GroupBy(each => each.Ring.State.Raise!.Buckets[key.Bucket]);
        foreach (var rings in raises.Where(each => history.LostCopies(stores.Key, each.Key.To) == 0))
        {
            var raise = rings.Key;
            // The range says that it is filled, or readers get the new N. The first should come first.
            var at = rings.Where(each => each.Ring.LayoutOf(range).Phase == MovePhase.Switching).Select(static each => each.At)
                .Concat(history.Catalog.Versions.Where(each => each.State.EntryOf(key.Bucket).Properties?.N >= raise.To)
                    .Select(static each => each.At))
                .DefaultIfEmpty(TimeSpan.MinValue).Min();
            if (acknowledged > at) continue;

            var homes = history.Rings.FindLast(each => each.At <= at).Ring.LayoutOf(range).To.Take(raise.To).ToList();
            // What a store refused, or a crash cut off, may be in the log all the same.
            var lacking = homes.Except(stores.Where(each => (each.Completed ?? each.At) <= at).Select(static each => each.Node)).ToList();
            var isUnfilled = acknowledged < rings.First().At && homes.Skip(raise.From).Any(lacking.Contains);
            if (isUnfilled || homes.Count - lacking.Count < Math.Min(QuorumArithmetic.Resolve(raise.ToW, raise.To), homes.Count))
            {
                yield return (at, $"n rose from {raise.From} to {raise.To} on {string.Join(", ", homes)} while "
                    + $"{string.Join(", ", lacking)} lacked {key.Bucket}/{key.Key}, acknowledged at {Instants.Format(acknowledged)}");
            }
        }
    }

    private static ObjectKey OwnerOf(ObjectKey key) =>
        CellNames.IsBucket(key.Bucket) ? new(CellNames.OwnerOf(key.Bucket), CellNames.ValueOf(key.Key).ToString()) : key;
}

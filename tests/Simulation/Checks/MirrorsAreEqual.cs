using OrleansKv.Simulation.Changes;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Checks;

/// <summary>The expiry of a value whose replicas have all moved is reported only at reaping, so runs with moves exempt such keys.</summary>
internal sealed class MirrorsAreEqual : ICheck
{
    public string Name => "mirrors-are-equal";

    public string Promise => "A mirror that is built from the change feed alone equals its bucket in the end.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from mirror in history.Mirrors
        where mirror.Truth is not null
        from key in mirror.Keys.Keys.Union(mirror.Truth!.Keys)
        let held = mirror.Keys.GetValueOrDefault(key, "nothing")
        let truth = mirror.Truth!.GetValueOrDefault(key, "nothing")
        where held != truth
        where !(key.StartsWith(MirrorWorkload.Expiring, StringComparison.Ordinal) && KeptNoHome(history, mirror.Bucket, key))
        select (mirror.Deliveries.FindLast(each => each.Key == key).At, $"{mirror.Bucket}/{key} has {truth}, and its mirror {held}");

    private static bool KeptNoHome(History history, string bucket, string key)
    {
        var range = KeySpace.RangeOf(bucket, key, history.Plan.Ring.KeyRanges);
        return history.Plan.Faults.Contains(ChangedRing.FaultName) && !history.HomesOf((bucket, key), 3).Any(node =>
            node != history.DeadNode && !history.LostItsDisk(node)
            && history.Rings.All(each => each.Ring.LayoutOf(range).PlaceOf(node) < 3));
    }
}

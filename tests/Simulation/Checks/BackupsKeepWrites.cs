using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Checks;

/// <summary>For keys that are put and deleted once. <see cref="StrictlySerializable"/> judges the lists of the same points.</summary>
internal sealed class BackupsKeepWrites : ICheck
{
    public string Name => "backups-keep-writes";

    public string Promise =>
        "A restore point has every write and delete that was acknowledged before it began, and none that came after it.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from point in history.RestorePoints
        from kept in history.KeptKeys
        where point.Buckets.Contains(kept.Key.Bucket)
        let state = point.State
        let isThere = state.Sets.GetValueOrDefault(kept.Key)?.Siblings.Any(static version => !version.Content.IsTombstone) == true
        let fault = !isThere ? kept.PutDone < state.Began && !(kept.DeleteSent < state.Ended) ? "lacks" : null
            : kept.PutSent > state.Ended ? "has the later"
            : kept.DeleteDone < state.Began && !WasMintedAgain(history, kept.Key) ? "has the deleted" : null
        where fault is not null
        select (state.Ended, $"the {(state.IsIncrement ? "increment" : "backup")} from {Instants.Format(state.Began)} {fault} {kept.Key}");

    /// <summary>The delete may not have seen the duplicate, which then stays in the cluster too.</summary>
    private static bool WasMintedAgain(History history, ObjectKey key) => history.Stored
        .Where(stored => stored.Key == key && !stored.Set.IsRegister()).SelectMany(static stored => stored.Set.Siblings)
        .Where(static version => !version.Content.IsTombstone).DistinctBy(static version => version.Dot).Skip(1).Any();
}

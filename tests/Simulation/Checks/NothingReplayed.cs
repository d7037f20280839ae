using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>The repair of a damaged record is numbered. So is a record that compaction copied in a batch that a power cut tore.</summary>
internal sealed class NothingReplayed : ICheck
{
    public string Name => "nothing-replayed";

    public string Promise => "Restarts, compaction and moved ranges do not put unchanged keys into the change feed.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from mirror in history.Mirrors
        where mirror.IsFromNow && !history.LostItsDisk(history.Plan.Victim)
            && !history.Faults.Any(static fault => fault.Kind is "lost-writes" or "io-error")
        from delivery in mirror.Deliveries
        select (delivery.At, $"{mirror.Bucket}/{delivery.Key} was delivered, but has not changed");
}

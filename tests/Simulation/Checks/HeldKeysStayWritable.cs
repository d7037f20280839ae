using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>A full heap refuses only new keys.</summary>
internal sealed class HeldKeysStayWritable : ICheck
{
    public string Name => "held-keys-stay-writable";

    public string Promise => "Unless a disk is full, no strict write is refused for lack of room while all home replicas hold its key.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from lineage in lineages.All
        where !lineage.HasForgetfulReplica
        from write in lineage.Operations
        where write is { Error: KvErrorCode.StoreFull, IsSloppy: false } && lineage.Homes.All(home => Holds(lineage, home, write))
        where !history.Faults.Any(static fault => fault.Kind is FullDisk.FaultName or StaleRing.FaultName)
        select (write.Started, $"{write} was refused for lack of room, although it adds no key");

    private static bool Holds(Lineage lineage, string node, Operation write) =>
        lineage.Stored.LastOrDefault(stored => stored.Node == node && stored.Completed < write.Started) is { } last
        && !lineage.Stored.Any(stored => stored.Node == node && stored.Set.IsNothing && stored.At >= last.At && !(stored.At > write.Ended));
}

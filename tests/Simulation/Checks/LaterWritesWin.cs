using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>What a strong bucket adds to last-write-wins.</summary>
internal sealed class LaterWritesWin : ICheck
{
    public string Name => "later-writes-win";

    public string Promise =>
        "In a strong last-write-wins bucket, a replica's version wins against each of its earlier ones that another node got, acknowledged "
        + "or not, across crashes and jumps of its clock. Not judged where the replica has lost its data or removed the key in between.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages) =>
        from lineage in lineages.All
        where lineage is { IsLastWriteWins: true, Final.Bucket.Consistency: Consistency.Strong }
        from earlier in lineage.Minted
        from later in lineage.Minted.Where(later => later.At > earlier.At && Lineage.CompareWritten(later.Version, earlier.Version) < 0)
        where later.Node == earlier.Node && !lineage.LostItsDisk(later.Node)
        where lineage.Stored.Any(stored => stored.Node != earlier.Node && Lineage.Holds(stored.Set, earlier.Dot))
        where !lineage.Stored.Any(each => each.Node == later.Node && each.Set.IsNothing && each.At >= earlier.At && each.At <= later.At)
        select (later.At, $"{later.Describe()} loses against {earlier.Describe()}");
}

using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Two clusters that meet exchange no record, in either direction.</summary>
internal sealed class StrangersStayApart : ICheck
{
    public string Name => "strangers-stay-apart";

    public string Promise => "No node stores a record of another cluster.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var taken = history.Stored.Where(static stored => stored.Key.Bucket == Stranger.Bucket);
        var given = history.OfStranger?.Stored.Where(static stored => stored.Key.Bucket is not (Stranger.Bucket or ['$', ..])) ?? [];
        return taken.Concat(given).Select(static each => (each.At, $"{each.Node} stored {each.Key.Bucket}/{each.Key.Key} of a stranger"));
    }
}

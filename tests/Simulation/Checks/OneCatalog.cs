using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Finds a fork even where a later snapshot hides it.</summary>
internal sealed class OneCatalog : ICheck
{
    public string Name => "one-catalog";

    public string Promise => "A version of the catalog has the same content on all nodes and at all times.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var version in history.Catalog.Versions.GroupBy(static each => each.State.Version))
        {
            var contents = version.DistinctBy(
                static each => (each.State.Cluster, each.State.Snapshot().Changes));
            if (contents.ToList() is [var first, var other, ..])
                yield return (other.At, $"{other.Node} has another version {version.Key} of the catalog than {first.Node} had");
        }
    }
}

using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>Deletions change the catalog even at rest, so the newest versions may still be on their way.</summary>
internal sealed class CatalogsAgree : ICheck
{
    public string Name => "catalogs-agree";

    public string Promise => "In the end all nodes have the catalog, and no bucket is reserved.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        foreach (var (at, node, state, _) in history.Catalog.FinalNodes)
        {
            var due = history.Catalog.Versions.Where(each => each.At < at - TimeSpan.FromSeconds(5))
                .Max(static each => (long?)each.State.Version);
            if (state.Version < due) yield return (at, $"{node} has version {state.Version} of the catalog, not {due}");
            if (state.Version == 0 && history.DeadNode is null) yield return (at, $"{node} has no catalog");
            foreach (var entry in state.Buckets.Values.Where(static each => each.ReservedFor is not null))
                yield return (at, $"{entry.Name} is still reserved on {node}");
        }
    }
}

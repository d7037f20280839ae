using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>A node that is cut off accepts a key until it hears of the withdrawal. A list needs a majority.</summary>
internal sealed class NoWithdrawnKeyBack : ICheck
{
    public string Name => "no-withdrawn-key-back";

    public string Promise => "A withdrawn access key is in no later list or version of the catalog, and in the end no node accepts it.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var seen = history.Catalog;
        foreach (var key in seen.Keys.Where(static key => key.Withdrawn is not null))
        {
            var id = key.Id;
            foreach (var (started, node, _) in seen.KeyLists.Where(list => list.Started > key.Withdrawn && list.Ids.Contains(id)))
                yield return (started, $"{node} lists {key.Name}, which was withdrawn at {key.Withdrawn}");
            foreach (var (at, node, _, _) in seen.FinalNodes.Where(each => each.Accepted.Contains(key)))
                yield return (at, $"{node} accepts {key.Name}, which was withdrawn at {key.Withdrawn}");
            var since = seen.Versions.Where(each => each.At <= key.Withdrawn).Max(static each => (long?)each.State.Version) ?? 0;
            var back = seen.Versions.Where(
                each => each.State.Version >= since && each.State.Keys.GetValueOrDefault(id) is { WithdrawnAt: null });
            foreach (var (at, node, state) in back.Take(1))
                yield return (at, $"version {state.Version} on {node} has {key.Name}, which was withdrawn at {key.Withdrawn}");
        }
    }
}

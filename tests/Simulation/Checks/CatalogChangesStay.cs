using OrleansKv.Simulation.Histories;

namespace OrleansKv.Simulation.Checks;

/// <summary>A change without a definite answer may take effect at any time.</summary>
internal sealed class CatalogChangesStay : ICheck
{
    public string Name => "catalog-changes-stay";

    public string Promise => "Acknowledged properties and access keys stay until they are changed. What was not done has no effect.";

    public IEnumerable<(TimeSpan At, string Detail)> Judge(History history, Lineages lineages)
    {
        var seen = history.Catalog;
        foreach (var (bucket, final) in seen.FinalBuckets)
        {
            var calls = seen.Changes.FindAll(call => call.Bucket == bucket);
            var last = calls.Where(static call => call.Acknowledged is not null).MaxBy(static call => call.Started);
            if (last is null && final == seen.FinalDefaults) continue;
            if (!calls.Exists(call => call.Properties == final && !(call.Acknowledged < last?.Started)))
                yield return (last?.Acknowledged ?? history.Healed, $"{bucket} ends with {final}; the last acknowledged change: {last}");
        }
        foreach (var (at, node, _, accepted) in seen.FinalNodes)
        {
            foreach (var key in seen.Keys.Where(static key => key is { Added: not null, MayBeWithdrawn: false }).Except(accepted))
                yield return (at, $"{node} refuses {key.Name}, which was added at {key.Added}");
        }
    }
}

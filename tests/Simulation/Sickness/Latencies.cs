namespace OrleansKv.Simulation.Sickness;

/// <summary>How long each request took, in virtual time.</summary>
internal sealed class Latencies
{
    private readonly List<(string Kind, string Node, TimeSpan Began, TimeSpan Took)> _requests = [];

    public void Add(string kind, string node, TimeSpan began, TimeSpan took) => _requests.Add((kind, node, began, took));

    /// <summary>The p99 of each kind in milliseconds, over the requests that began at some nodes within a time.</summary>
    public SortedDictionary<string, double> Tails(Func<string, bool> isNode, (TimeSpan From, TimeSpan To) time) => new(
        _requests.Where(request => isNode(request.Node) && request.Began >= time.From && request.Began < time.To)
            .GroupBy(static request => request.Kind, static request => request.Took.TotalMilliseconds)
            .ToDictionary(static kind => kind.Key, static kind => kind.Order().ElementAt((int)Math.Ceiling(0.99 * kind.Count()) - 1)),
        StringComparer.Ordinal);
}

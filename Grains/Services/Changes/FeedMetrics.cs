using System.Diagnostics.Metrics;

namespace OrleansKv.Services.Changes;

internal static class FeedMetrics
{
    public static readonly NodeSources<FeedReader> Nodes = new();

    public static readonly ObservableGauge<long> Readers = KvMetrics.Meter.CreateObservableGauge(
        "kv.changes.watchers", static () => Nodes.Measure(static node => node.Readers), "{request}",
        "Requests for changes that run or wait at a node.");
}

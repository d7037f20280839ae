using OrleansKv.Configuration;

namespace OrleansKv.Coordination;

/// <summary>The metrics of what bounds and speeds up requests, on the one meter.</summary>
internal static class CoordinationMetrics
{
    public static readonly NodeSources<WorkUnderWay> Nodes = new();

    public static readonly KnownCounter Refusals = new(
        KvMetrics.Meter, "kv.requests.refused", "{request}", "Requests that a node refused because it had too much to do, by the limit that was reached: requests or bytes.",
        "kv.limit", "requests", "bytes");

    public static readonly KnownCounter Hedges = new(
        KvMetrics.Meter, "kv.hedges", "{hedge}", "Extra requests because a replica was slower than its node lately was, by kind: value, from another home replica, or fallback.",
        "kv.kind", "value", "fallback");

    public static readonly KnownCounter DigestReads = new(
        KvMetrics.Meter, "kv.digest_reads", "{read}", "Reads in which one replica was asked for the value and the others for digests, by outcome: agreed, or fetched, when another value had to be asked for.",
        "kv.outcome", "agreed", "fetched");

    static CoordinationMetrics()
    {
        KvMetrics.Meter.CreateObservableGauge(
            "kv.requests.running", static () => Nodes.Measure(static requests => requests.Pieces), "{request}",
            "Client requests that a node runs at the moment.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.requests.writing", static () => Nodes.Measure(static requests => requests.Bytes), "By",
            "Bytes of the values that those requests write.");
    }
}

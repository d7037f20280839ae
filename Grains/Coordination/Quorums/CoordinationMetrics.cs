using System.Diagnostics;
using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;

namespace OrleansKv.Coordination.Quorums;

/// <summary>The metrics of requests, on the one meter.</summary>
internal static class CoordinationMetrics
{
    public static readonly NodeSources<WorkUnderWay> Nodes = new();

    public static readonly KnownCounter Refusals = new(
        KvMetrics.Meter, "kv.requests.refused", "{request}",
        "Requests that a node refused because it had too much to do, by the limit that was reached: requests or bytes.",
        "kv.limit", "requests", "bytes");

    public static readonly KnownCounter Hedges = new(
        KvMetrics.Meter, "kv.hedges", "{hedge}",
        "Extra requests because a replica was slower than usual, by kind: value, from another home replica, or fallback.",
        "kv.kind", "value", "fallback");

    public static readonly KnownCounter DigestReads = new(
        KvMetrics.Meter, "kv.digest_reads", "{read}",
        "Reads in which one replica was asked for the value and the others for digests, by outcome: agreed, or fetched, when another "
        + "value had to be asked for.",
        "kv.outcome", "agreed", "fetched");

    private static readonly Histogram<double> RequestDuration =
        KvMetrics.Meter.CreateHistogram(
            "kv.request.duration", "s", "Time that the coordinator took for a client request, by operation and outcome.", null,
            new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
            });

    private static readonly Histogram<int> ReadSiblings =
        KvMetrics.Meter.CreateHistogram(
            "kv.read.siblings", "{sibling}", "Live values that a read found under its key.", null,
            new InstrumentAdvice<int> { HistogramBucketBoundaries = [0, 1, 2, 3, 5, 10, 20, 50, 100] });

    private static readonly KnownCounter RequestFailures = new(
        KvMetrics.Meter, "kv.request.failures", "{request}", "Client requests that were not done, by outcome.", "kv.outcome",
        [.. KvOutcome.Failures]);

    private static readonly KnownCounter ReplicaFailures = new(
        KvMetrics.Meter, "kv.replica.failures", "{failure}",
        "Replicas that did not do their part in a read or a write, by status: down, timed_out, failed or refused.",
        "kv.replica.status", "down", "timed_out", "refused", "failed");

    public static readonly KnownCounter ReadRepairs = new(
        KvMetrics.Meter, "kv.read_repairs", "{repair}",
        "Read repairs, by outcome: done, failed, or skipped because too many were running.", "kv.outcome", "done", "failed", "skipped");

    static CoordinationMetrics()
    {
        KvMetrics.Meter.CreateObservableGauge(
            "kv.requests.running", static () => Nodes.Measure(static requests => requests.Pieces), "{request}",
            "Client requests that a node runs at the moment.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.requests.writing", static () => Nodes.Measure(static requests => requests.Bytes), "By",
            "Bytes of values that running requests write.");
    }

    public static void RequestEnded(KvOperation operation, string outcome, TimeSpan duration)
    {
        if (outcome != KvOutcome.Done) RequestFailures.Add(1, outcome);
        if (!RequestDuration.Enabled) return;
        var tags = new TagList { { "kv.operation", operation.Name }, { "kv.outcome", outcome } };
        RequestDuration.Record(duration.TotalSeconds, tags);
    }

    public static void ReadFound(int siblings) => ReadSiblings.Record(siblings);

    public static void ReplicaFailed(ReplicaStatus status) => ReplicaFailures.Add(1, status switch
    {
        ReplicaStatus.TimedOut => "timed_out",
        ReplicaStatus.Down => "down",
        ReplicaStatus.Refused => "refused",
        _ => "failed",
    });
}

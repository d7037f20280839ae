using OrleansKv.Admission.Load;
using OrleansKv.Admission.Queue;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Pinning;
using OrleansKv.Services.Access;
using OrleansKv.Traffic;

namespace OrleansKv.Services.Traffic;

/// <summary>Collects the figures of all nodes, on the silo that took the call.</summary>
internal sealed class TrafficGrain(Peers peers) : WorkerGrain, ITrafficGrain, IOpenToClients
{
    public async ValueTask<TopView> GetTopAsync(int rows)
    {
        var nodes = peers.MembersAndSpares.Order(StringComparer.Ordinal).ToList();
        var answers = await peers.AskAllAsync(
            nodes, static (INodeTrafficGrain node) => node.GetReportAsync(), 2 * peers.Options.ReplicaTimeout);
        var view = TopViews.Of(
            [.. answers.Values.DistinctBy(static report => report.Node)], [.. nodes.Except(answers.Keys)],
            nodes.FindAll(node => answers.ContainsKey(node) && peers.ConditionOf(node) is { Cause: not Ailment.None }), rows);
        return view with
        {
            Slow = [.. view.Slow.Select(static slow => Caller.MayList(slow.Bucket) ? slow : slow with { Key = null })],
            Partitions = view.Partitions is { } hot
                ? [.. hot.Select(static each => Caller.MayList(each.Bucket) ? each : each with { Partition = null })]
                : null,
        };
    }
}

internal sealed class NodeTrafficGrain(AdmissionControl admission) : PinnedGrain, INodeTrafficGrain
{
    public ValueTask<TrafficReport> GetReportAsync() => new(admission.Report() with { Partitions = admission.Partitions.Report() });
}

internal static class ProcessAdmission
{
    public static AdmissionControl Create(string node, CoordinationOptions options, TimeProvider time) => new(
        new(node, options.MaxConcurrentRequests, options.MaxRequestBytesInFlight, options.RequestTimeout), time, PoolDelay.OfProcess(time));
}

internal static class TrafficMetrics
{
    public static readonly NodeSources<AdmissionControl> Nodes = new();

    static TrafficMetrics()
    {
        KvMetrics.Start(typeof(TrafficMeter));
        KvMetrics.Meter.CreateObservableGauge(
            "kv.admission.limit", static () => Nodes.Measure(static admission => admission.Limit), "{request}",
            "The work that admission control lets in at once, counted in small requests.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.admission.waiting", static () => Nodes.Measure(static admission => admission.Waiting), "{request}",
            "Requests that wait in the fair queue.");
    }
}

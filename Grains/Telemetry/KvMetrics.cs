using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using OrleansKv.AntiEntropy;
using OrleansKv.Handoff;
using OrleansKv.Listing;
using OrleansKv.Membership;

namespace OrleansKv.Telemetry;

/// <summary>The metrics of OrleansKv, on one meter. No tag ever holds a key, a bucket or a value.</summary>
public static class KvMetrics
{
    /// <summary>The name of the meter, and of the activity source.</summary>
    public const string Name = "OrleansKv";

    /// <summary>The one meter; each mechanism's metrics are its instruments.</summary>
    internal static readonly Meter Meter = new(Name);

    private static readonly Histogram<double> RequestDuration =
        Meter.CreateHistogram(
            "kv.request.duration", "s", "Time that the coordinator took for a client request, by operation and outcome.", null,
            new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] });

    private static readonly Histogram<int> ReadSiblings =
        Meter.CreateHistogram(
            "kv.read.siblings", "{sibling}", "Live values that a read found under its key.", null,
            new InstrumentAdvice<int> { HistogramBucketBoundaries = [0, 1, 2, 3, 5, 10, 20, 50, 100] });

    private static readonly KnownCounter RequestFailures = new(
        Meter, "kv.request.failures", "{request}", "Client requests that were not done, by outcome.", "kv.outcome", [.. KvOutcome.Failures]);

    private static readonly KnownCounter ReplicaFailures = new(
        Meter, "kv.replica.failures", "{failure}", "Replicas that did not do their part in a read or a write, by status: down, timed_out, failed or refused.",
        "kv.replica.status", "down", "timed_out", "refused", "failed");

    internal static readonly KnownCounter ReadRepairs = new(
        Meter, "kv.read_repairs", "{repair}", "Read repairs, by outcome: done, failed, or skipped because too many were running.", "kv.outcome", "done", "failed", "skipped");

    internal static readonly KnownCounter MembershipEvents = new(
        Meter, "kv.membership.events", "{event}", "What nodes saw happen to members, by kind: suspected, refuted, down, back or left.",
        "kv.membership.event", "suspected", "refuted", "down", "back", "left");

    internal static readonly KnownCounter GossipExchanges = new(
        Meter, "kv.gossip.exchanges", "{exchange}", "Gossip exchanges that a node began, by outcome: done, timed_out or failed.", "kv.outcome", "done", "timed_out", "failed");

    internal static readonly KnownCounter AddressExchanges = new(
        Meter, "kv.address.exchanges", "{exchange}", "Address exchanges that a node began, by outcome: done, refused or failed.",
        "kv.outcome", "done", "refused", "failed");

    internal static readonly KnownCounter StalledConnections = new(
        Meter, "kv.connections.stalled", "{connection}", "Connections to other nodes that were closed because nothing came back.");

    internal static readonly KnownCounter ReminderTicks = new(
        Meter, "kv.reminder.ticks", "{tick}", "Rounds that a reminder has started, by reminder: handoff or anti_entropy.",
        "kv.reminder", AntiEntropyGrain.HandoffReminder, AntiEntropyGrain.ExchangeReminder);

    internal static readonly KnownCounter Hints = new(
        Meter, "kv.hints", "{hint}", "Writes kept for nodes that could not be reached, by outcome: delivered, or dropped because there were too many or they were too old.",
        "kv.outcome", "delivered", "dropped");

    internal static readonly KnownCounter DroppedKeys = new(
        Meter, "kv.handoff.dropped", "{key}", "Keys that nodes have dropped since they are no home replica of them any more.");

    internal static readonly KnownCounter ReapedKeys = new(
        Meter, "kv.reaped", "{key}", "Keys that were deleted or have expired, and that all home replicas have forgotten.");

    internal static readonly Gauge<long> Tombstones = Meter.CreateGauge<long>(
        "kv.tombstones", "{key}",
        "Keys that hold nothing but tombstones and values that expire, by the node that is their first home replica.");

    internal static readonly KnownCounter FailedMerges = new(
        Meter, "kv.merges.failed", "{merge}", "Values that the application's own merge has thrown over, and that were kept as siblings.");

    private static readonly KnownCounter Exchanges = new(
        Meter, "kv.antientropy.exchanges", "{exchange}",
        "Exchanges of a range with another home replica, by outcome: equal, repaired, failed or interrupted.",
        "kv.outcome", "equal", "repaired", "failed", "interrupted");

    private static readonly KnownCounter ExchangedKeys = new(
        Meter, "kv.antientropy.keys", "{key}",
        "Version sets that were stored because of an exchange, by direction: pulled from the peer or pushed to it.",
        "kv.direction", "pulled", "pushed");

    private static readonly KnownCounter ExchangedBytes = new(
        Meter, "kv.antientropy.moved", "By", "Bytes of the messages of exchanges that a node began.");

    internal static readonly KnownCounter RebuiltTrees = new(
        Meter, "kv.antientropy.rebuilt", "{tree}", "Merkle trees that did not say what the store has, and were made anew.");

    internal static readonly Gauge<double> OldestExchange = Meter.CreateGauge<double>(
        "kv.antientropy.oldest", "s",
        "Age of the last exchange of that range and peer whose last one is the oldest, by node; since the start where there was none.");

    internal static readonly Gauge<long> RangesOutOfDate = Meter.CreateGauge<long>(
        "kv.antientropy.outofdate", "{range}",
        "Home ranges of which a node does not know that all home replicas hold the same, because the last exchange failed or there was "
        + "none, by node.");

    internal static readonly NodeSources<HintTable> HintTables = new();
    internal static readonly NodeSources<MemberStates> Beliefs = new();

    static KvMetrics()
    {
        Meter.CreateObservableGauge(
            "kv.hints.outstanding", static () => MeasureHints(static hints => hints.Count), "{hint}",
            "Keys that a node keeps for another one, by node and by the other, the target.");
        Meter.CreateObservableGauge(
            "kv.hints.data", static () => MeasureHints(static hints => hints.Bytes), "By", "Bytes of the values of those keys, roughly.");
        Meter.CreateObservableGauge(
            "kv.members", static () => Beliefs.Measure(Counts), "{member}",
            "Members as a node sees them, itself too, by node and status: alive, suspect, down or left.");
        Meter.CreateObservableGauge(
            "kv.membership.phi", static () => Beliefs.Measure(Phis), null,
            "How unlikely a member's silence is for a node, as -log10 of a probability, by node and member; 1000 at most.");
    }

    /// <summary>Has all metrics there before anything happens that they tell of.</summary>
    internal static void Start()
    {
        RuntimeHelpers.RunClassConstructor(typeof(CoordinationMetrics).TypeHandle);
        RuntimeHelpers.RunClassConstructor(typeof(ListMetrics).TypeHandle);
    }

    internal static void RequestEnded(KvOperation operation, string outcome, TimeSpan duration)
    {
        if (outcome != KvOutcome.Done) RequestFailures.Add(1, outcome);
        if (!RequestDuration.Enabled) return;
        var tags = new TagList { { "kv.operation", operation.Name }, { "kv.outcome", outcome } };
        RequestDuration.Record(duration.TotalSeconds, tags);
    }

    internal static void ReadFound(int siblings) => ReadSiblings.Record(siblings);

    internal static void ReplicaFailed(ReplicaStatus status) => ReplicaFailures.Add(1, StatusOf(status));

    internal static void Exchanged(string outcome, ExchangeResult result)
    {
        Exchanges.Add(1, outcome);
        ExchangedKeys.Add(result.Pulled, "pulled");
        ExchangedKeys.Add(result.Pushed, "pushed");
        ExchangedBytes.Add(result.Bytes);
    }

    /// <summary>The tag of a node's figure.</summary>
    internal static KeyValuePair<string, object?> Of(string node) => new("kv.node", node);

    private static List<Measurement<long>> MeasureHints(Func<HintsView, long> value) => HintTables.Measure((node, table) =>
        table.View().Select(hints => new Measurement<long>(value(hints), Of(node), new("kv.target", hints.Target))));

    private static IEnumerable<Measurement<long>> Counts(string node, MemberStates states)
    {
        var members = states.Current.Members;
        return Enum.GetValues<MemberStatus>().Select(status => new Measurement<long>(
            members.Count(member => member.Status == status), Of(node), new("kv.membership.status", status.ToString().ToLowerInvariant())));
    }

    private static IEnumerable<Measurement<double>> Phis(string node, MemberStates states) => states.Current.Members
        .Where(member => member.Record.Node != node)
        .Select(member => new Measurement<double>(Math.Min(MemberView.MaxPhi, member.Phi), Of(node), new("kv.member", member.Record.Node)));

    private static string StatusOf(ReplicaStatus status) => status switch
    {
        ReplicaStatus.TimedOut => "timed_out",
        ReplicaStatus.Down => "down",
        ReplicaStatus.Refused => "refused",
        _ => "failed",
    };
}

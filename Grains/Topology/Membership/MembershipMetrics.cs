using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;

namespace OrleansKv.Topology.Membership;

internal static class MembershipMetrics
{
    public static readonly KnownCounter MembershipEvents = new(
        KvMetrics.Meter, "kv.membership.events", "{event}",
        "What nodes saw happen to members, by kind: suspected, refuted, down, back or left.",
        "kv.membership.event", "suspected", "refuted", "down", "back", "left");

    public static readonly KnownCounter GossipExchanges = new(
        KvMetrics.Meter, "kv.gossip.exchanges", "{exchange}", "Gossip exchanges that a node began, by outcome: done, timed_out or failed.",
        "kv.outcome", "done", "timed_out", "failed");

    public static readonly KnownCounter AddressExchanges = new(
        KvMetrics.Meter, "kv.address.exchanges", "{exchange}", "Address exchanges that a node began, by outcome: done, refused or failed.",
        "kv.outcome", "done", "refused", "failed");

    public static readonly KnownCounter StalledConnections = new(
        KvMetrics.Meter, "kv.connections.stalled", "{connection}",
        "Connections to other nodes that were closed because nothing came back.");

    public static readonly NodeSources<MemberStates> Beliefs = new();

    public static readonly NodeSources<ClockSync> Clocks = new();

    static MembershipMetrics()
    {
        KvMetrics.Meter.CreateObservableGauge(
            "kv.members", static () => Beliefs.Measure(Counts), "{member}",
            "Members as a node sees them, itself too, by node and status: alive, suspect, down or left.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.membership.phi", static () => Beliefs.Measure(Phis), null,
            "How unlikely a member's silence is for a node, as -log10 of a probability, by node and member; 1000 at most.");
        KvMetrics.Meter.CreateObservableGauge(
            "kv.clock.offset", static () => Clocks.Measure(Offsets), "s",
            "How far a node's own clock is ahead of the cluster time; negative if it is behind.");
    }

    private static IEnumerable<Measurement<double>> Offsets(string node, ClockSync clock) =>
        [new(Math.Round(clock.Read().Offset.TotalSeconds, 3), KvMetrics.Of(node))];

    private static IEnumerable<Measurement<long>> Counts(string node, MemberStates states)
    {
        var members = states.Current.Members;
        return Enum.GetValues<MemberStatus>().Select(status => new Measurement<long>(
            members.Count(member => member.Status == status), KvMetrics.Of(node),
            new("kv.membership.status", status.ToString().ToLowerInvariant())));
    }

    private static IEnumerable<Measurement<double>> Phis(string node, MemberStates states) => states.Current.Members
        .Where(member => member.Record.Node != node)
        .Select(member =>
            new Measurement<double>(Math.Min(MemberView.MaxPhi, member.Phi), KvMetrics.Of(node), new("kv.member", member.Record.Node)));
}

using System.Diagnostics.Metrics;
using OrleansKv.Telemetry;

namespace OrleansKv.AntiEntropy;

internal static class AntiEntropyMetrics
{
    public static readonly KnownCounter ReminderTicks = new(
        KvMetrics.Meter, "kv.reminder.ticks", "{tick}", "Rounds that a reminder has started, by reminder: handoff or anti_entropy.",
        "kv.reminder", "handoff", "anti_entropy");

    private static readonly KnownCounter Exchanges = new(
        KvMetrics.Meter, "kv.antientropy.exchanges", "{exchange}",
        "Exchanges of a range with another home replica, by outcome: equal, repaired, failed or interrupted.",
        "kv.outcome", "equal", "repaired", "failed", "interrupted");

    private static readonly KnownCounter ExchangedKeys = new(
        KvMetrics.Meter, "kv.antientropy.keys", "{key}",
        "Version sets that were stored because of an exchange, by direction: pulled from the peer or pushed to it.",
        "kv.direction", "pulled", "pushed");

    private static readonly KnownCounter ExchangedBytes = new(
        KvMetrics.Meter, "kv.antientropy.moved", "By", "Bytes of the messages of exchanges that a node began.");

    public static readonly KnownCounter RebuiltTrees = new(
        KvMetrics.Meter, "kv.antientropy.rebuilt", "{tree}", "Merkle trees that did not say what the store has, and were made anew.");

    public static readonly Gauge<double> OldestExchange = KvMetrics.Meter.CreateGauge<double>(
        "kv.antientropy.oldest", "s",
        "Age of the last exchange of that range and peer whose last one is the oldest, by node; since the start where there was none.");

    public static readonly Gauge<long> RangesOutOfDate = KvMetrics.Meter.CreateGauge<long>(
        "kv.antientropy.outofdate", "{range}",
        "Home ranges of which a node does not know that all home replicas hold the same, because the last exchange failed or there was "
        + "none, by node.");

    public static void Exchanged(string outcome, ExchangeResult result)
    {
        Exchanges.Add(1, outcome);
        ExchangedKeys.Add(result.Pulled, "pulled");
        ExchangedKeys.Add(result.Pushed, "pushed");
        ExchangedBytes.Add(result.Bytes);
    }
}

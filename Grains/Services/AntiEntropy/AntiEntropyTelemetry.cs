using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;

namespace OrleansKv.Services.AntiEntropy;

/// <summary>Log messages of anti-entropy: event ids 1600 to 1699.</summary>
internal static partial class AntiEntropyLog
{
    [LoggerMessage(1600, LogLevel.Information, "Range {Range} was exchanged with {Peer}: {Differing} keys differed, {Pulled} came, {Pushed} went, {Bytes} bytes moved")]
    public static partial void Exchanged(this ILogger logger, int range, string peer, long differing, long pulled, long pushed, long bytes);

    [LoggerMessage(1601, LogLevel.Warning, "Range {Range} could not be exchanged with {Peer}: {Reason}; {Keys} keys were repaired before. It is tried again")]
    public static partial void ExchangeFailed(this ILogger logger, int range, string peer, string reason, long keys);

    [LoggerMessage(1604, LogLevel.Warning, "The store of {Node} has lost something: all its ranges are exchanged at once")]
    public static partial void StoreLostSomething(this ILogger logger, string node);

    [LoggerMessage(1605, LogLevel.Information, "Anti-entropy of {Node} was paused")]
    public static partial void Paused(this ILogger logger, string node);

    [LoggerMessage(1606, LogLevel.Information, "Anti-entropy of {Node} was resumed")]
    public static partial void Resumed(this ILogger logger, string node);

    [LoggerMessage(1607, LogLevel.Information, "Repair round {Id} of {Node} begins: {Exchanges} exchanges")]
    public static partial void RoundBegan(this ILogger logger, string id, string node, int exchanges);

    [LoggerMessage(1608, LogLevel.Information, "Repair round {Id} of {Node} has ended: {Done} exchanges done, {Failed} failed")]
    public static partial void RoundEnded(this ILogger logger, string id, string node, int done, int failed);

    [LoggerMessage(1609, LogLevel.Warning, "The tree of range {Range} could not be checked against the store: {Reason}")]
    public static partial void VerificationFailed(this ILogger logger, int range, string reason);

    [LoggerMessage(1611, LogLevel.Warning, "Node {Node} could not be asked about repair: {Reason}")]
    public static partial void NodeNotAsked(this ILogger logger, string node, string reason);

    [LoggerMessage(1612, LogLevel.Warning, "Node {Node} lacks what it once acknowledged: its disk was lost, or part of what was on it. Its replicas count in no strict read until their ranges are filled by the others")]
    public static partial void FillingBegan(this ILogger logger, string node);

    [LoggerMessage(1613, LogLevel.Information, "Node {Node} has all ranges filled again")]
    public static partial void FillingEnded(this ILogger logger, string node);

    [LoggerMessage(1617, LogLevel.Warning, "Node {Node} could not register with {Other}: {Reason}; it tries again")]
    public static partial void NotMet(this ILogger logger, string node, string other, string reason);

    [LoggerMessage(1618, LogLevel.Warning, "Node {Node} found damage in {Ranges} key ranges: its replicas of them count in no strict read until they are filled by the others")]
    public static partial void RangesDoubted(this ILogger logger, string node, int ranges);

    [LoggerMessage(1619, LogLevel.Debug, "Range {Range} was not exchanged with {Peer}: {Reason}. It is tried again")]
    public static partial void ExchangePutOff(this ILogger logger, int range, string peer, string reason);

    [LoggerMessage(1620, LogLevel.Warning, "Node {Node} is known to {Other} with another data directory than the one that it has: its disk was lost, or an older copy took its place")]
    public static partial void MetWithAnother(this ILogger logger, string node, string other);

    [LoggerMessage(1625, LogLevel.Information,
        "The store of {Node} is a copy, or from an earlier release. It has no vote in linearizable buckets until its ranges are compared")]
    public static partial void StoreIsCopy(this ILogger logger, string node);

    [LoggerMessage(1626, LogLevel.Information, "The pace of transfers on {Node} was set to {Pace}")]
    public static partial void PaceSet(this ILogger logger, string node, string pace);
}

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
        KvMetrics.Meter, "kv.antientropy.rebuilt", "{tree}", "Merkle trees that were rebuilt because they did not match the store.");

    public static readonly Gauge<double> OldestExchange = KvMetrics.Meter.CreateGauge<double>(
        "kv.antientropy.oldest", "s",
        "The longest time for which a range has not been compared with a peer, by node; since the start where there was none.");

    public static readonly Gauge<long> RangesOutOfDate = KvMetrics.Meter.CreateGauge<long>(
        "kv.antientropy.outofdate", "{range}",
        "Ranges whose home replicas may differ, because the last exchange failed or there was "
        + "none, by node.");

    public static void Exchanged(string outcome, ExchangeResult result)
    {
        Exchanges.Add(1, outcome);
        ExchangedKeys.Add(result.Pulled, "pulled");
        ExchangedKeys.Add(result.Pushed, "pushed");
        ExchangedBytes.Add(result.Bytes);
    }
}

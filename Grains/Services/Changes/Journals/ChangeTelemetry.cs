using System.Diagnostics.Metrics;
using OrleansKv.Admission.Load;

namespace OrleansKv.Services.Changes.Journals;

/// <summary>Log messages of change feeds: event ids 2300 to 2329.</summary>
internal static partial class ChangeLog
{
    [LoggerMessage(2300, LogLevel.Warning, "A change journal could not be written or read: {Reason}; the node tries again")]
    public static partial void JournalNotKept(this ILogger logger, string reason);

    [LoggerMessage(2301, LogLevel.Warning, "A record of a change journal is damaged; readers get its changes from the other replicas")]
    public static partial void JournalDamaged(this ILogger logger);

    [LoggerMessage(2302, LogLevel.Debug, "Node {Node} did not answer a reader of changes: {Reason}")]
    public static partial void JournalNotRead(this ILogger logger, string node, string reason);
}

internal static class ChangeMetrics
{
    public static readonly NodeSources<NodeJournals> Nodes = new();

    public static readonly KnownCounter Delivered = new(
        KvMetrics.Meter, "kv.changes.delivered", "{key}", "Changes that readers of feeds were given.");

    public static readonly KnownCounter Expired = new(
        KvMetrics.Meter, "kv.changes.expired_cursors", "{request}", "Requests whose cursor was too old.");

    public static readonly ObservableGauge<long> Bytes = KvMetrics.Meter.CreateObservableGauge(
        "kv.changes.journal.size", static () => Nodes.Measure(static node => node.All.Sum(static journal => journal.Bytes)), "By",
        "The size of a node's change journals.");
}

using OrleansKv.Admission.Load;

namespace OrleansKv.Services.Transactions;

/// <summary>Log messages of the transaction sweep: event ids 1960 to 1969.</summary>
internal static partial class SweepLog
{
    [LoggerMessage(1960, LogLevel.Warning, "Abandoned transactions could not be cleaned up: {Reason}; the node tries again")]
    public static partial void TransactionsNotSwept(this ILogger logger, string reason);

    [LoggerMessage(1961, LogLevel.Debug, "An abandoned transaction waits for replicas: {Reason}")]
    public static partial void RecoveryPutOff(this ILogger logger, string reason);
}

internal static class SweepMetrics
{
    public static readonly NodeSources<TransactionSweep> Nodes = new();

    public static readonly KnownCounter Swept = new(
        KvMetrics.Meter, "kv.transactions.swept", "{transaction}", "Transactions that a node has ended in place of their coordinator.");

    static SweepMetrics()
    {
        Show("kv.transactions.entries", "{transaction}", "Transactions in the tables that the node holds.", static node => node.Entries);
        Show("kv.transactions.intents", "{key}", "The node's copies of keys that a transaction has locked.", static node => node.Intents);
        Show("kv.transactions.oldest", "s", "How long the node has held its oldest transaction.", static node => node.OldestSeconds);
    }

    private static void Show(string name, string unit, string description, Func<TransactionSweep, long> figure) =>
        KvMetrics.Meter.CreateObservableGauge(name, () => Nodes.Measure(figure), unit, description);
}

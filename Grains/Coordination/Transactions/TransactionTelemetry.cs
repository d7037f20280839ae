using OrleansKv.Admission.Load;

namespace OrleansKv.Coordination.Transactions;

/// <summary>Log messages of transactions: event ids 1970 to 1979.</summary>
internal static partial class TransactionLog
{
    [LoggerMessage(1970, LogLevel.Warning, "A transaction could not be ended: {Reason}; the next request or the sweep does that")]
    public static partial void TransactionNotEnded(this ILogger logger, string reason);
}

/// <summary>The metrics of transactions.</summary>
internal static class TransactionMetrics
{
    public static readonly KnownCounter Retries = new(
        KvMetrics.Meter, "kv.transactions.retries", "{attempt}", "Attempts at transactions that were aborted, and run again by the node.");
}

using OrleansKv.Admission.Load;

namespace OrleansKv.Coordination.Transactions;

/// <summary>The metrics of transactions.</summary>
internal static class TransactionMetrics
{
    public static readonly KnownCounter Retries = new(
        KvMetrics.Meter, "kv.transactions.retries", "{attempt}", "Attempts at transactions that were aborted, and run again by the node.");
}

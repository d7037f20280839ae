namespace OrleansKv.Services.Backup;

/// <summary>
/// Decides the transactions that were under way when stores were copied, as a recovery would. A client may have heard of their commit
/// although no key was settled yet. It must learn from all copies before it is asked.
/// </summary>
internal sealed class CopiedTransactions
{
    private readonly Dictionary<long, List<TableEntry>> _entries = [];
    private readonly HashSet<(long Number, ObjectKey Key)> _intents = [];

    /// <summary>Takes a transaction table, or a record with an intent.</summary>
    public void Learn(ObjectKey key, VersionSet set)
    {
        if (StoredIntents.IntentOf(set) is { } intent) _intents.Add((intent.Owner.Number, key));
        if (!TransactionTable.IsTable(key) || RegisterRecords.ProposalOf(set) is not { } table) return;
        foreach (var entry in TransactionTable.Read(table.Content).Entries)
            if (!_entries.TryAdd(entry.Number, [entry])) _entries[entry.Number].Add(entry);
    }

    /// <summary>The record without its intent: with the staged write if that has committed, and else as it was before.</summary>
    public VersionSet Settle(VersionSet set) =>
        StoredIntents.IntentOf(set)?.Owner is { } owner && owner.IsParallel() && HasCommitted(owner.Number)
            ? set.WithCommit(owner)
            : set.WithoutIntent();

    /// <summary>The copies are of different moments. Any other state than staging is a later one.</summary>
    private bool HasCommitted(long number) => _entries.TryGetValue(number, out var copies)
        && (copies.Exists(static entry => entry.State == TransactionState.Committed)
            || (copies.TrueForAll(static entry => entry.State == TransactionState.Staging)
                && Manifest.Read(copies[0].Manifest).Keys.TrueForAll(key => _intents.Contains((number, key)))));
}

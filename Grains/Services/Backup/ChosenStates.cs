using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Transactions;

namespace OrleansKv.Services.Backup;

/// <summary>A key's merged record in a page. A register is sure if it is known to be chosen: see <see cref="Learner"/>.</summary>
internal sealed record PageRecord(KeyVersions Record, bool IsSure = true);

/// <summary>Turns the registers that replicas hold into states that clients may see: chosen ones, with transactions decided.</summary>
internal sealed class ChosenStates(TimeProvider time, CoordinationOptions options, BucketLookup buckets, Registers registers)
{
    private const int ReadsAtOnce = 32;

    /// <summary>
    /// Reads the unsure registers by consensus, which finishes or fences a half-accepted write. A register becomes sure if the
    /// key's present state is the given one, or descends from it.
    /// </summary>
    public async Task ConfirmAsync(List<PageRecord> records)
    {
        foreach (var some in Enumerable.Range(0, records.Count).Where(i => !records[i].IsSure).Chunk(ReadsAtOnce))
        {
            var results = await Task.WhenAll(some.Select(i => IsInLineageAsync(records[i].Record)));
            foreach (var (i, isChosen) in some.Zip(results)) records[i] = records[i] with { IsSure = isChosen };
            // Each further read could cost a time-out, and the keys are read again anyway.
            if (results.Contains(false)) return;
        }
    }

    /// <summary>The transaction whose write a register waits for; null for none.</summary>
    public static TransactionId? WriterOf(VersionSet set) =>
        StoredIntents.IntentOf(set) is { Staged: not null } intent ? intent.Owner : null;

    /// <summary>
    /// What a table says of a transaction. A commit follows all prepares, so a cut that has it also has the intent or the settled value of
    /// each key.
    /// </summary>
    public static TransactionState StateOf(TransactionId id, VersionSet? table) =>
        TransactionTable.Read(RegisterRecords.ProposalOf(table)?.Content ?? RegisterRecords.Nothing).Find(id.Number)?.State
        ?? TransactionState.Absent;

    private async Task<bool> IsInLineageAsync(KeyVersions record)
    {
        // A state without any change only says that the key is missing.
        if (RegisterNotes.Read(RegisterRecords.ProposalOf(record.Set)!.Notes).Lineage is not [.., var change]) return true;
        // This asks as a retried write does: if the key's state descends from that ballot, the proposer repeats the given answer.
        // Otherwise it runs the read, which answers with content or with "missing".
        var doubt = new ConsensusReply(ConsensusStatus.Ok, change) { Answer = new(AnswerKind.Done) };
        var deadline = time.GetUtcNow() + options.RequestTimeout;
        var n = buckets.PropertiesOf(record.Key.Bucket).N;
        return await registers.RunAsync(record.Key, n, RegisterOperation.Read with { Doubts = [doubt] }, deadline)
            is { Error: null, Answer: { Kind: AnswerKind.Done, Content: null } };
    }
}

using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Consensus;

/// <summary>Asks transaction tables, and recovers parallel commits. Any node may do that, also beside a slow coordinator.</summary>
internal sealed partial class Registers
{
    private const int IntentsAtOnce = 128;

    /// <summary>Changes a transaction's entry. The answer's number is its <see cref="TransactionState"/>.</summary>
    /// <remarks><paramref name="fences"/>: whether an entry that is not there must never be written afterwards.</remarks>
    public Task<RegisterResult> DecideAsync(
        TransactionId id, TableAction action, DateTimeOffset deadline, bool fences = false, ImmutableArray<byte>? manifest = null)
    {
        var idleAfter = (long)peers.Options.ReplicaTimeout.TotalMilliseconds;
        var change = new TableChange(action, id.Number) { IdleAfter = idleAfter, LastTerm = id.LastTerm, Manifest = manifest ?? [] };
        var operation = new RegisterOperation(RegisterAction.Decide) { Table = change };
        return RunAfterAsync(fences ? id.LastTerm : 0, TransactionTable.KeyOf(id.N, id.Table), id.N, operation, deadline);
    }

    /// <summary>Tries to abort another node's transaction, and returns its state afterwards; null if too few replicas answer.</summary>
    public async Task<TransactionState?> FindStateAsync(TransactionId id, TableAction abort, bool fences, DateTimeOffset deadline)
    {
        var result = await DecideAsync(id, abort, deadline);
        if (fences && StateOf(result) == TransactionState.Expected) result = await DecideAsync(id, abort, deadline, fences: true);
        if (StateOf(result) != TransactionState.Abandoned) return StateOf(result);
        var content = result.Answer!.Content!;
        if (!ValueChecksum.Verify(content)) throw new InvalidDataException("A value did not match its checksum on arrival.");
        var (hasIntent, lacksIntent, isUnknown) = await FindIntentsAsync(id, Manifest.Read(content.Value.AsMemory()), deadline);
        if (isUnknown && !lacksIntent) return null;
        return StateOf(await DecideAsync(id, hasIntent && !lacksIntent ? TableAction.CommitIfStaging : TableAction.Withdraw, deadline));
    }

    /// <summary>
    /// Looks at a transaction's keys, after its last term. An intent that is missing now can only come in a later term, where it does not
    /// count toward a parallel commit. A key that all replicas have lost counts as one without an intent.
    /// </summary>
    public async Task<(bool Some, bool SomeLack, bool SomeUnknown)> FindIntentsAsync(
        TransactionId id, Manifest manifest, DateTimeOffset deadline)
    {
        var (find, found) = (new RegisterOperation(RegisterAction.FindIntent) { Amount = id.Number }, new List<AnswerKind?>());
        foreach (var some in manifest.Keys.Chunk(IntentsAtOnce))
        {
            var finding = some.Select(key => RunAfterAsync(id.LastTerm, key, manifest.Replicas[key.Bucket], find, deadline));
            found.AddRange((await Task.WhenAll(finding)).Select(static result => result.Answer?.Kind));
        }

        var isLacking = found.Contains(AnswerKind.Missing) || found.Contains(AnswerKind.Lost);
        return (found.Contains(AnswerKind.Done), isLacking, found.Contains(null));
    }

    /// <summary>Null if the table has not answered.</summary>
    public static TransactionState? StateOf(RegisterResult decision) =>
        decision.Error is null ? (TransactionState)decision.Answer!.Number : null;
}

using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Transactions;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination;

/// <summary>
/// Runs a client's transaction, once for each idempotency key. The answer is one more key of the transaction, which must be absent. So of
/// all copies of a request only one commits, and none does after a refusal was stored.
/// </summary>
internal sealed class ClientTransactions(
    TransactionRunner transactions, Registers registers, CollectionPages pages, NodeCatalog catalog, CoordinationOptions limits,
    DataTypeOptions options)
{
    private const string MayHaveRun = "An earlier copy of the transaction may have run, and its answer could not be found.";

    /// <summary>A read that brings no value back.</summary>
    private static readonly RegisterOperation Visit = new(RegisterAction.Read) { Part = new([new(RegisterAction.Check)], MaxBytes: 0) };

    private static readonly RequestError KeyReused =
        RequestRules.Invalid("The idempotency key was used for a different transaction on these buckets.").NotDone();

    /// <summary>The result if this copy of a request has done nothing.</summary>
    public static TransactionResult NotRun(TransactionRequest request, RequestError error) =>
        request.IsRepeat && request.Writes() ? Unknown(MayHaveRun) : new(error.NotDone(), []);

    /// <summary>A large collection whose pages cannot be read stays its head: the transaction has taken effect.</summary>
    public async Task<TransactionResult> RunAsync(TransactionRequest request)
    {
        var result = await RunStoredAsync(request);
        for (var i = 0; result.Error is null && i < result.Results.Length; i++)
        {
            if (result.Results[i].Value is not { } value || !PageNames.IsHead(value.Content)) continue;
            var (error, content) = await pages.ShowAsync(request.Operations[i].Key, value.Content);
            if (error is not null && !request.Writes()) return new(error, []);
            var shown = result.Results[i] with { Value = value with { Content = content } };
            result = result with { Results = result.Results.SetItem(i, shown) };
        }

        return result;
    }

    private async Task<TransactionResult> RunStoredAsync(TransactionRequest request)
    {
        if (TransactionRules.Check(request, limits) is { } invalid) return invalid;
        if (request is { IsRepeat: true, IdempotencyKey: null } && request.Writes())
            return Unknown("A coordinator did not answer, and the transaction has no idempotency key.");
        var (buckets, notAfter) = (new Dictionary<string, BucketProperties>(StringComparer.Ordinal), request.NotAfter);
        foreach (var (_, key) in request.Operations)
        {
            if (buckets.ContainsKey(key.Bucket)) continue;
            var (refusal, target) = await transactions.FindAsync(key, request.Timeout, notAfter);
            if (refusal is not null) return NotRun(request, refusal);
            (buckets[key.Bucket], notAfter) = (target!.Bucket, target.Deadline);
        }

        var steps = new OperationSteps(request.Operations, buckets);
        var plan = new TransactionPlan(steps.Keys) { Timeout = request.Timeout, NotAfter = notAfter };
        // A read is safe to repeat. To store its answer would let a client without write rights fill the disks.
        if (request.IdempotencyKey is null || !request.Writes()) return steps.ResultOf(await transactions.RunAsync(plan));
        var firstN = buckets.ToDictionary(static each => each.Key, each => catalog.FirstNOf(each.Key, each.Value.N));
        return await RunOnceAsync(new(request, buckets, new(request, firstN), notAfter!.Value), steps, plan);
    }

    private static TransactionResult Unknown(string reason)
    {
        ConsensusMetrics.Unknown.Add(1);
        return new(new(KvErrorCode.QuorumNotMet, $"{reason} The outcome is unknown.") { Outcome = FailureOutcome.Unknown }, []);
    }

    private async Task<TransactionResult> RunOnceAsync(Copy copy, OperationSteps steps, TransactionPlan plan)
    {
        var stored = copy.Stored;
        plan = plan with { Keys = plan.Keys.Add(new(stored.Key, [])), Then = StoreAnswer, ThenTakesTheRest = true };
        var result = steps.ResultOf(await transactions.RunAsync(plan));
        if (result.Error is null) return result;
        if (!result.IsFinal()) return await ReplayAsync(copy, result.Error!);
        // A condition may have failed only because an earlier copy has committed.
        var (error, _, _) = await registers.RunAsync(stored.Key, stored.N, stored.PutOf(result, options.Remember), copy.Deadline);
        if (error is null) return result;
        return await ReplayAsync(copy, error.NotDone() with { Detail = "The answer could not be stored. The request was not done." });

        ValueTask<ImmutableArray<KeySteps>?> StoreAnswer(ImmutableArray<RegisterAnswer?> answers) =>
            new(ImmutableArray.Create(new KeySteps(stored.Key, [stored.PutOf(steps.ResultOf(new(null, answers)), options.Remember)])));
    }

    /// <summary>The stored answer if there is one, or else what this copy's failure means for the client.</summary>
    private async Task<TransactionResult> ReplayAsync(Copy copy, RequestError failure)
    {
        var (error, answer, _) = await registers.RunAsync(copy.Stored.Key, copy.Stored.N, RegisterOperation.Read, copy.Deadline);
        if (answer?.Content is not { } content)
        {
            if (failure.Outcome == FailureOutcome.Unknown) return new(failure, []);
            // The condition was that of the answer's key: there was an answer a moment ago.
            var hadAnswer = failure.Code == KvErrorCode.PreconditionFailed;
            return hadAnswer || error is not null ? Unknown(MayHaveRun) : NotRun(copy.Request, failure);
        }

        if (copy.Stored.Read(content) is not { } first) return new(KeyReused, []);
        if (first.Error is not null) return first;
        // A read settles an intent. A backup that begins after this answer must have all the writes.
        var written = copy.Request.Operations.Where(static each => each.Writes()).Select(static each => each.Key).Distinct();
        var reads = await Task.WhenAll(written.Select(VisitAsync));
        return Array.TrueForAll(reads, static read => read.Error is null)
            ? first
            : Unknown("The transaction has committed, but not all keys have confirmed that.");

        Task<RegisterResult> VisitAsync(ObjectKey key) => registers.RunAsync(key, copy.Buckets[key.Bucket].N, Visit, copy.Deadline);
    }

    /// <summary>One arrival of a request that has an idempotency key.</summary>
    private sealed record Copy(
        TransactionRequest Request, Dictionary<string, BucketProperties> Buckets, StoredAnswer Stored, DateTimeOffset Deadline);
}

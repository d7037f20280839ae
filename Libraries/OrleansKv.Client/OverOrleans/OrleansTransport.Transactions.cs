using OrleansKv.Client.Transport;
using OrleansKv.Transactions;

namespace OrleansKv.Client.OverOrleans;

internal sealed partial class OrleansTransport
{
    public async Task<StepResult[]> TransactAsync(string address, TransactionStep[] steps, string? id, CancellationToken cancellationToken)
    {
        var request = new TransactionRequest([.. steps.Select(OperationOf)]) { IdempotencyKey = id };
        var result = await CallAsync(
            address, (ITransactionGrain grain) => grain.TransactAsync(request, cancellationToken), cancellationToken);
        return result.Error is { } error ? throw CoordinatorErrors.Of(error, 0) : [.. result.Results.Select(ResultOf)];
    }

    private static TransactionOperation OperationOf(TransactionStep step) => new((TransactionAction)step.Action, step.Key)
    {
        Value = step.Value,
        ContentType = step.ContentType,
        Ttl = step.Ttl,
        Amount = step.Amount,
        Condition = PreconditionOf(step.Condition),
        AtLeast = step.AtLeast,
        AtMost = step.AtMost,
    };

    private static StepResult ResultOf(OperationResult result) =>
        new(result.Revision, result.Value is { } value ? Listed(value.Content) : null, result.Number);
}

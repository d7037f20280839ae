using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>What a client's transaction must satisfy before any replica is asked.</summary>
internal static class TransactionRules
{
    /// <summary>The refusal, or null.</summary>
    public static TransactionResult? Check(TransactionRequest request, CoordinationOptions options)
    {
        if ((CheckSize(request) ?? RequestRules.CheckId(request.IdempotencyKey)) is { } bad) return new(bad.NotDone(), []);
        foreach (var (index, operation) in request.Operations.Index())
            if (Check(operation, options) is { } error) return TransactionResult.Refusal(index, error.Code, error.Detail);
        return null;
    }

    private static RequestError? CheckSize(TransactionRequest request)
    {
        if (request.Operations is { IsDefaultOrEmpty: true } or { Length: > TransactionRequest.MaxOperations })
            return RequestRules.Invalid($"A transaction must have 1 to {TransactionRequest.MaxOperations} operations.");
        return request.Bytes() is > TransactionRequest.MaxBytes and var bytes
            ? new(KvErrorCode.ValueTooLarge, $"The transaction would write {bytes} bytes, and the limit is {TransactionRequest.MaxBytes}.")
            : null;
    }

    private static RequestError? Check(TransactionOperation operation, CoordinationOptions options) =>
        RequestRules.Check(operation.Key) ?? operation switch
        {
            _ when !Enum.IsDefined(operation.Action) => RequestRules.Invalid("The kind of operation is not known."),
            { Condition: { MustBeAbsent: true, ETags.IsDefaultOrEmpty: false } } =>
                RequestRules.Invalid("ifMatch and ifNoneMatch cannot both hold."),
            { Action: TransactionAction.Put } => RequestRules.CheckContent(OperationSteps.PutOf(operation), options),
            { Ttl: { } ttl } => RequestRules.CheckTtl(ttl, options),
            _ => null,
        };
}

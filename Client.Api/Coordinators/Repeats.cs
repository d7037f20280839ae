using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Transactions;

namespace OrleansKv.Client.Api.Coordinators;

/// <summary>What changes when a front door sends a write to a second coordinator. The first one may have made it.</summary>
internal static class Repeats
{
    /// <summary>Gives a write that may be repeated a key, if the client has not.</summary>
    public static PutRequest WithKey(PutRequest put) =>
        put.Precondition is null && put.KeyOfRetries is null ? put with { GeneratedKey = NewKey() } : put;

    public static DeleteRequest WithKey(DeleteRequest delete) =>
        delete.Precondition is null && string.IsNullOrEmpty(delete.IdempotencyKey) ? delete with { GeneratedKey = NewKey() } : delete;

    public static BulkRequest WithKey(BulkRequest bulk) => bulk.HasCondition ? bulk : bulk with { GeneratedKey = NewKey() };

    /// <summary>A linearizable bucket takes a repeat only with the idempotency key of a client.</summary>
    public static TRequest Of<TRequest>(TRequest request) => request switch
    {
        PutRequest put => (TRequest)(object)(put with { IsRepeat = true }),
        DeleteRequest delete => (TRequest)(object)(delete with { IsRepeat = true }),
        TouchRequest touch => (TRequest)(object)(touch with { IsRepeat = true }),
        DataUpdate update => (TRequest)(object)(update with { IsRepeat = true }),
        BulkRequest bulk => (TRequest)(object)(bulk with { IsRepeat = true }),
        TransactionRequest transaction => (TRequest)(object)(transaction with { IsRepeat = true }),
        ChangesRequest changes => (TRequest)(object)(changes with { Wait = TimeSpan.Zero }),
        _ => request,
    };

    /// <summary>One coordinator's "not done" says nothing about the other.</summary>
    public static TResult AnswerOf<TResult>(TResult result) => result switch
    {
        PutResult { Error: { Outcome: FailureOutcome.NotDone } error } put => (TResult)(object)(put with { Error = Unknown(error) }),
        DataResult { Error: { Outcome: FailureOutcome.NotDone } error } data => (TResult)(object)(data with { Error = Unknown(error) }),
        BulkResult { Error: { Outcome: FailureOutcome.NotDone } error } bulk => (TResult)(object)(bulk with { Error = Unknown(error) }),
        BulkResult bulk => (TResult)(object)(bulk with { Results = [.. bulk.Results.Select(AnswerOf)] }),
        TransactionResult { Error: { Outcome: FailureOutcome.NotDone } error } transaction when !transaction.IsFinal() =>
            (TResult)(object)(transaction with { Error = Unknown(error) }),
        _ => result,
    };

    private static string NewKey() => Guid.NewGuid().ToString("N");

    private static RequestError Unknown(RequestError error) => error.Code is KvErrorCode.InvalidArgument or KvErrorCode.ValueTooLarge
        ? error
        : error with { Detail = "Two coordinators failed in turn. The outcome is unknown.", Outcome = FailureOutcome.Unknown };
}

using OrleansKv.Coordination.Consensus;
using OrleansKv.Transactions;

namespace OrleansKv.Coordination.Transactions;

/// <summary>Turns a client's operations into steps for each key, and the keys' answers into the client's result.</summary>
internal sealed class OperationSteps
{
    private readonly ImmutableArray<TransactionOperation> _operations;

    /// <summary>For each key, its steps with the index of their operation.</summary>
    private readonly (int Index, RegisterOperation Step)[][] _steps;

    public OperationSteps(ImmutableArray<TransactionOperation> operations, Dictionary<string, BucketProperties> buckets)
    {
        _operations = operations;
        var keys = operations.Index().GroupBy(static each => each.Item.Key).ToArray();
        _steps = Array.ConvertAll(keys, key =>
            key.SelectMany(each => StepsOf(each.Item, buckets[key.Key.Bucket]), static (each, step) => (each.Index, step)).ToArray());
        Keys = [.. keys.Select((key, i) => new KeySteps(key.Key, [.. _steps[i].Select(static each => each.Step)]))];
    }

    public ImmutableArray<KeySteps> Keys { get; }

    /// <summary>The request for one key that writes the same.</summary>
    public static PutRequest PutOf(TransactionOperation put) =>
        new(put.Key, put.Value, put.ContentType, Context: null, put.Condition, W: null, Timeout: null, Sloppy: null, put.Ttl);

    /// <exception cref="InvalidDataException">A value was damaged on its way.</exception>
    public TransactionResult ResultOf(PlanResult plan)
    {
        if (plan.Error is { } error)
            return plan.Answers.Zip(_steps, RefusalOf).MinBy(static refusal => refusal?.FailedOperation) ?? new(error, []);
        var results = new OperationResult[_operations.Length];
        foreach (var (steps, key) in _steps.Zip(plan.Answers))
        {
            // An operation's own step comes after its bounds, so its answer stays.
            foreach (var ((index, step), answer) in steps.Zip(key!.Steps!.Value)) results[index] = ResultOf(step, answer);
        }

        return new(Error: null, [.. results]);
    }

    private static IEnumerable<RegisterOperation> StepsOf(TransactionOperation operation, BucketProperties bucket)
    {
        if (operation.AtLeast is { } least) yield return new(RegisterAction.AtLeast) { Amount = least };
        if (operation.AtMost is { } most) yield return new(RegisterAction.AtMost) { Amount = most };
        var step = operation.Action switch
        {
            TransactionAction.Get => RegisterOperation.Read,
            TransactionAction.Put => LinearizableRequests.WriteOf(PutOf(operation), bucket, isDelete: false),
            TransactionAction.Delete => new(RegisterAction.Delete),
            TransactionAction.Increment => LinearizableRequests.IncrementOf(operation.Amount, operation.Ttl, bucket),
            _ => new(RegisterAction.Check),
        };
        yield return step with { Condition = operation.Condition };
    }

    private static OperationResult ResultOf(RegisterOperation step, RegisterAnswer answer)
    {
        if (answer.Kind == AnswerKind.Missing) return new(Revision: null);
        if (answer.Content is null) return new(answer.Revision, Number: step.Action == RegisterAction.Increment ? answer.Number : null);
        return ValueChecksum.Verify(answer.Content)
            ? new(answer.Revision, RegisterRecords.VersionOf(answer))
            : throw new InvalidDataException("A value did not match its checksum on arrival.");
    }

    /// <summary>Null unless the key's state has refused one of its steps.</summary>
    private static TransactionResult? RefusalOf(RegisterAnswer? answer, (int Index, RegisterOperation Step)[] steps)
    {
        if (answer?.Kind is not (AnswerKind.ConditionFailed or AnswerKind.NotANumber or AnswerKind.Overflow)) return null;
        var (index, step) = steps[answer.Number];
        if (answer.Kind != AnswerKind.ConditionFailed)
        {
            var reason = answer.Kind == AnswerKind.Overflow ? "The number would not fit in 64 bits." : "The value is not a whole number.";
            return TransactionResult.Refusal(index, KvErrorCode.InvalidArgument, reason);
        }

        var condition = step.Action switch
        {
            RegisterAction.AtLeast => "ifAtLeast",
            RegisterAction.AtMost => "ifAtMost",
            _ => step.Condition!.MustBeAbsent ? "ifNoneMatch" : "ifMatch",
        };
        var refusal = TransactionResult.Refusal(index, KvErrorCode.PreconditionFailed, $"The condition {condition} does not hold.");
        return refusal with { FailedCondition = condition };
    }
}

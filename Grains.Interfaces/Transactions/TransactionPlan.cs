namespace OrleansKv.Transactions;

/// <summary>Runs transactions for callers on the node, which have checked the rights. Safe on any thread.</summary>
internal interface ITransactionRunner
{
    /// <summary>Waits in the node's lock queue before a plan is admitted, and its time runs. An abort ends the wait.</summary>
    ValueTask<IDisposable> QueueAsync(ObjectKey[] keys, CancellationToken aborted);

    /// <summary>Runs a plan at most once.</summary>
    ValueTask<PlanResult> RunAsync(TransactionPlan plan, CancellationToken cancellationToken);
}

/// <summary>What to do to one key: reads, checks, puts, deletes, increments, and Redis commands other than scripts.</summary>
internal sealed record KeySteps(ObjectKey Key, ImmutableArray<RegisterOperation> Steps)
{
    public long Bytes() => Steps.Aggregate(0L, static (sum, step) => sum + step.Bytes());
}

/// <summary>A transaction, key by key.</summary>
/// <param name="Keys">Each key once. One without steps is left alone, unless <see cref="Then"/> has steps for it.</param>
internal sealed record TransactionPlan(ImmutableArray<KeySteps> Keys)
{
    public TimeSpan? Timeout { get; init; }

    public DateTimeOffset? NotAfter { get; init; }

    /// <summary>Room for the answers of all keys.</summary>
    public long MaxBytes { get; init; } = TransactionRequest.MaxBytes;

    /// <summary>From <see cref="ITransactionRunner.QueueAsync"/>. A rollback keeps it. Null to wait within the plan's own time.</summary>
    public IDisposable? Place { get; init; }

    /// <summary>
    /// Computes more steps from the <see cref="PlanResult.Answers"/>, while the keys are held. It may name only the plan's keys. Null rolls
    /// back. It runs once for each attempt. Only a commit proves that the answers were of one moment, so it must have no side effects.
    /// </summary>
    public Func<ImmutableArray<RegisterAnswer?>, ValueTask<ImmutableArray<KeySteps>?>>? Then { get; init; }

    /// <summary>Promises that <see cref="Then"/> has steps for all the keys that had none, and for no other.</summary>
    public bool ThenTakesTheRest { get; init; }

    /// <summary>Whether each key gets an intent that is final. A parallel commit needs that.</summary>
    public bool PreparesEachKeyOnce => Then is null ? Keys.All(static key => !key.Steps.IsEmpty) : ThenTakesTheRest;
}

/// <summary>How a plan ended.</summary>
/// <param name="Error">Null if it committed, or if <see cref="TransactionPlan.Then"/> or a command's limit rolled it back.</param>
/// <param name="Answers">
/// One for each key of the plan, with the answers of its steps; null if the key gave none. A key that refused has the kind of the refusal,
/// and the step's index as its number. Empty if the error has no such cause.
/// </param>
internal sealed record PlanResult(RequestError? Error, ImmutableArray<RegisterAnswer?> Answers)
{
    /// <summary>The least room that the answers need, if <see cref="TransactionPlan.MaxBytes"/> was too little.</summary>
    public long? NeededBytes { get; init; }
}

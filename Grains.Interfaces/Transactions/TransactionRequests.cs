using System.Runtime.InteropServices;
using OrleansKv.Access;

namespace OrleansKv.Transactions;

/// <summary>The coordinator's transactions, on keys of linearizable buckets.</summary>
/// <remarks>Orleans takes every class with this interface for a grain, so the default must be named.</remarks>
[Alias("kv.ITransactionGrain"), DefaultGrainType("coordinator")]
internal interface ITransactionGrain : IGrainWithIntegerKey
{
    /// <summary>Runs all operations or none, strictly serializable. Refusals and failures are results.</summary>
    [Alias("Transact"), AllowClients(AccessNeed.Key)]
    ValueTask<TransactionResult> TransactAsync(TransactionRequest request, CancellationToken cancellationToken);
}

/// <summary>Operations that take effect together. Each sees the ones before it.</summary>
[GenerateSerializer, Immutable, Alias("kv.TransactionRequest")]
internal sealed record TransactionRequest([property: Id(0)] ImmutableArray<TransactionOperation> Operations)
{
    public const int MaxOperations = 100;

    /// <summary>For the values that are written, and again for those that are read.</summary>
    public const int MaxBytes = 4 << 20;

    [Id(1)]
    public TimeSpan? Timeout { get; init; }

    [Id(2)]
    public DateTimeOffset? NotAfter { get; init; }

    [Id(3)]
    public string? IdempotencyKey { get; init; }

    /// <summary>Another coordinator got this request, and did not answer.</summary>
    [Id(4)]
    public bool IsRepeat { get; init; }

    public bool Writes() => !Operations.IsDefault && Operations.Any(static operation => operation.Writes());

    /// <summary>Whether a second coordinator may get it while the first one is silent.</summary>
    public bool MayRepeat() => IdempotencyKey is not null || !Writes();

    public long Bytes() => Operations.IsDefault ? 0 : Operations.Sum(static operation => (long)operation.Value.AsSpan().Length);
}

[GenerateSerializer, Alias("kv.TransactionAction")]
internal enum TransactionAction
{
    Get,
    Put,
    Delete,
    Increment,
    Check,
}

/// <summary>One operation. Its conditions are about the key's state just before it.</summary>
[GenerateSerializer, Immutable, Alias("kv.TransactionOperation")]
internal sealed record TransactionOperation([property: Id(0)] TransactionAction Action, [property: Id(1)] ObjectKey Key)
{
    /// <summary>Orleans writes a plain array in one piece.</summary>
    [Id(2)]
    private readonly byte[]? _bytes = [];

    public ImmutableArray<byte> Value
    {
        get => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
        init => _bytes = ImmutableCollectionsMarshal.AsArray(value);
    }

    [Id(3)]
    public string? ContentType { get; init; }

    /// <summary>As in a put or an increment of one key.</summary>
    [Id(4)]
    public TimeSpan? Ttl { get; init; }

    /// <summary>What an increment adds.</summary>
    [Id(5)]
    public long Amount { get; init; }

    [Id(6)]
    public Precondition? Condition { get; init; }

    /// <summary>A condition: the value is a number of at least this. A missing key counts as 0.</summary>
    [Id(7)]
    public long? AtLeast { get; init; }

    [Id(8)]
    public long? AtMost { get; init; }

    public bool Writes() => Action is not (TransactionAction.Get or TransactionAction.Check);

    public bool HasCondition() => Condition is not null || AtLeast is not null || AtMost is not null;

    /// <summary>The rights that it needs on its bucket. A condition reveals what the key holds.</summary>
    public AccessRights Needs() => (HasCondition() ? AccessRights.Read : AccessRights.None) | Action switch
    {
        TransactionAction.Get or TransactionAction.Check => AccessRights.Read,
        TransactionAction.Delete => AccessRights.Delete,
        _ => AccessRights.Write,
    };
}

/// <summary>One result for each operation, or an error and none.</summary>
[GenerateSerializer, Immutable, Alias("kv.TransactionResult")]
internal sealed record TransactionResult(
    [property: Id(0)] RequestError? Error, [property: Id(1)] ImmutableArray<OperationResult> Results)
{
    /// <summary>The index of the operation that was refused.</summary>
    [Id(2)]
    public int? FailedOperation { get; init; }

    /// <summary>The condition that did not hold, by its name in the HTTP API.</summary>
    [Id(3)]
    public string? FailedCondition { get; init; }

    public static TransactionResult Refusal(int index, KvErrorCode code, string reason) =>
        new(new RequestError(code, $"operations[{index}]: {reason}").NotDone(), []) { FailedOperation = index };

    /// <summary>Whether all copies of a request with an idempotency key end like this one.</summary>
    public bool IsFinal() => Error is null || FailedOperation is not null;
}

/// <summary>What an operation found or did.</summary>
/// <param name="Revision">Of the value that was read or written, or of the delete. Null if the key was missing, and stays so.</param>
/// <param name="Value">What a get found.</param>
/// <param name="Number">The sum after an increment.</param>
[GenerateSerializer, Immutable, Alias("kv.OperationResult")]
internal sealed record OperationResult(
    [property: Id(0)] long? Revision, [property: Id(1)] VersionedValue? Value = null, [property: Id(2)] long? Number = null);

using System.Runtime.InteropServices;

namespace OrleansKv.Transactions;

/// <summary>Names one attempt at a transaction, and the register that decides it.</summary>
/// <param name="N">The replicas of its transaction table.</param>
/// <param name="Table">The table's key.</param>
/// <param name="Number">Its entry there. This is a ballot, so it is never used again.</param>
/// <param name="Started">When the first attempt began, in ticks. It only decides who waits for whom.</param>
[GenerateSerializer, Immutable, Alias("kv.TransactionId")]
internal sealed record TransactionId(
    [property: Id(0)] int N, [property: Id(1)] int Table, [property: Id(2)] long Number, [property: Id(3)] long Started);

/// <summary>How a transaction ended. A proposer applies it to that transaction's intent, if the key still has it.</summary>
[GenerateSerializer, Immutable, Alias("kv.Verdict")]
internal sealed record Verdict([property: Id(0)] TransactionId Id, [property: Id(1)] bool IsCommitted);

/// <summary>A transaction's steps on one key. They run in order, and all or none.</summary>
/// <param name="Steps">The steps.</param>
/// <param name="MaxBytes">Room for their answers.</param>
[GenerateSerializer, Immutable, Alias("kv.KeyPart")]
internal sealed record KeyPart([property: Id(0)] ImmutableArray<RegisterOperation> Steps, [property: Id(1)] long MaxBytes)
{
    /// <summary>The number in the answer to steps that took effect at once. Release 0.3.0 repeats them without it.</summary>
    public const long Applied = 1;

    /// <summary>In a prepare: who takes the key.</summary>
    [Id(2)]
    public TransactionId? Owner { get; init; }

    /// <summary>In a prepare: the time of all the owner's writes, in Unix milliseconds. So a range delete takes all or none.</summary>
    [Id(3)]
    public long Written { get; init; }

    /// <summary>In a read: the stamp that the key must still have; null for any.</summary>
    [Id(4)]
    public long? Stamp { get; init; }

    public long Bytes() => Steps.Aggregate(0L, static (sum, step) => sum + step.Bytes());
}

[GenerateSerializer, Alias("kv.TableAction")]
internal enum TableAction
{
    Begin,

    /// <summary>The coordinator's heartbeat.</summary>
    Renew,
    Commit,
    Abort,

    /// <summary>Aborts the transaction if its heartbeats have stopped.</summary>
    AbortIfIdle,

    /// <summary>Removes the entry. No key may have an intent of the transaction any more.</summary>
    Forget,
}

/// <summary>A change to a transaction table. The answer has the entry's number as its revision, and the state as its number.</summary>
[GenerateSerializer, Immutable, Alias("kv.TableChange")]
internal sealed record TableChange([property: Id(0)] TableAction Action, [property: Id(1)] long Number)
{
    [Id(3)]
    private readonly byte[] _manifest = [];

    /// <summary>A transaction is idle after so many milliseconds without a heartbeat.</summary>
    [Id(2)]
    public long IdleAfter { get; init; }

    /// <summary>For a new entry: what another node needs to clean up after the coordinator.</summary>
    public ImmutableArray<byte> Manifest
    {
        get => ImmutableCollectionsMarshal.AsImmutableArray(_manifest);
        init => _manifest = ImmutableCollectionsMarshal.AsArray(value)!;
    }
}

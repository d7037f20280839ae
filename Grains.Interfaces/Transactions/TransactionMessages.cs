using System.Runtime.InteropServices;

namespace OrleansKv.Transactions;

/// <summary>Names one attempt at a transaction, and the register that decides it.</summary>
/// <param name="N">The replicas of its transaction table.</param>
/// <param name="Table">The table's key.</param>
/// <param name="Number">Its entry there, never used again: a ballot from the table, or a negative number from the coordinator.</param>
/// <param name="Started">When the first attempt began, in ticks. It only decides who waits for whom.</param>
[GenerateSerializer, Immutable, Alias("kv.TransactionId")]
internal sealed record TransactionId(
    [property: Id(0)] int N, [property: Id(1)] int Table, [property: Id(2)] long Number, [property: Id(3)] long Started)
{
    /// <summary>
    /// With a negative number: the last term of consensus in which the entry can be written, and in which an intent counts toward a
    /// parallel commit. Otherwise 0.
    /// </summary>
    [Id(4)]
    public long LastTerm { get; init; }

    /// <summary>Whether its intents may come before its entry, and stay after the client's answer. From feature level 3 on.</summary>
    public bool IsParallel() => Number < 0;
}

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
    /// <summary>Adds a pending entry, and gives it a number.</summary>
    Begin,

    /// <summary>The coordinator's heartbeat. It makes a staging entry pending, so that others may abort it.</summary>
    Renew,
    Commit,

    /// <summary>Aborts a pending transaction.</summary>
    Abort,

    /// <summary>The same, if its heartbeats have stopped.</summary>
    AbortIfIdle,

    /// <summary>Removes the entry. No key may have an intent of the transaction any more.</summary>
    Forget,

    /// <summary>Adds a pending entry with the coordinator's number.</summary>
    Open,

    /// <summary>Likewise adds a staging entry.</summary>
    Stage,

    /// <summary>Aborts even a staging transaction. It is for the coordinator, and for a node that has fenced a missing intent.</summary>
    Withdraw,

    /// <summary>Commits a staging transaction. It is for a node that has found all intents.</summary>
    CommitIfStaging,
}

/// <summary>
/// A change to a transaction table. The answer's number is the entry's state. Its revision is a ballot of the term, which after a begin is
/// the entry's number. Its content is the manifest of an abandoned entry.
/// </summary>
[GenerateSerializer, Immutable, Alias("kv.TableChange")]
internal sealed record TableChange([property: Id(0)] TableAction Action, [property: Id(1)] long Number)
{
    [Id(3)]
    private readonly byte[] _manifest = [];

    /// <summary>A transaction is idle after so many milliseconds without a heartbeat.</summary>
    [Id(2)]
    public long IdleAfter { get; init; }

    /// <inheritdoc cref="TransactionId.LastTerm"/>
    [Id(4)]
    public long LastTerm { get; init; }

    /// <summary>For a new entry: what another node needs to clean up after the coordinator.</summary>
    public ImmutableArray<byte> Manifest
    {
        get => ImmutableCollectionsMarshal.AsImmutableArray(_manifest);
        init => _manifest = ImmutableCollectionsMarshal.AsArray(value)!;
    }
}

using OrleansKv.Replicas;

namespace OrleansKv.Client;

/// <summary>A write of a batch.</summary>
/// <param name="Key">The key.</param>
/// <param name="Bytes">The bytes; they must not change while the batch runs.</param>
/// <param name="Options">How to write; null: as the bucket says.</param>
public sealed record KvPut(ObjectKey Key, ReadOnlyMemory<byte> Bytes, KvPutOptions? Options = null);

/// <summary>A delete of a batch.</summary>
/// <param name="Key">The key.</param>
/// <param name="Options">How to delete; null: as the bucket says.</param>
public sealed record KvDelete(ObjectKey Key, KvDeleteOptions? Options = null);

/// <summary>What became of one request of a batch: either <see cref="Result"/> or <see cref="Error"/> is there.</summary>
/// <typeparam name="TResult">What the request returns.</typeparam>
/// <param name="Result">What it returned; null when it failed.</param>
/// <param name="Error">Why it failed; null when it did not.</param>
public sealed record KvOutcome<TResult>(TResult? Result, KvException? Error) where TResult : class
{
    /// <summary>What it returned.</summary>
    /// <exception cref="KvException">It failed.</exception>
    public TResult ResultOrThrow() => Result ?? throw Error!;
}

namespace OrleansKv.Client;

/// <summary>How to append to a partition.</summary>
public sealed record KvAppendOptions
{
    /// <summary>
    /// The number that the partition must have given last, or 0 if it must have given none. Otherwise the append fails with
    /// <see cref="KvCodes.PreconditionFailed"/>. Null for no condition.
    /// </summary>
    public long? Expect { get; init; }

    /// <summary>
    /// 1 to 64 printable ASCII characters. Sent again with the same key, an append counts once. Null: the client makes one for each call,
    /// so that its own retries count once.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>The media type of the values; null for none.</summary>
    public string? ContentType { get; init; }

    /// <summary>How long the entries live, at least 1 s. Zero: for ever. Null: as the bucket says.</summary>
    public TimeSpan? Ttl { get; init; }
}

/// <summary>Where appended values are stored.</summary>
/// <param name="keys">The key of each value, at least one.</param>
/// <param name="number">The last value's number.</param>
public sealed class KvAppendResult(IReadOnlyList<string> keys, long number)
{
    /// <summary>The key of each value.</summary>
    public IReadOnlyList<string> Keys { get; } = keys;

    /// <summary>The last value's key.</summary>
    public string Key => Keys[^1];

    /// <summary>The last value's number, which the next append may expect.</summary>
    public long Number { get; } = number;
}

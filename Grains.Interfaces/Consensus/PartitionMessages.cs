namespace OrleansKv.Consensus;

/// <summary>Goes with each operation in a partitioned bucket. Sent only from feature level 3 on.</summary>
/// <param name="Separator">The bucket's, as the coordinator knows it. A proposer that knows another refuses the operation.</param>
[GenerateSerializer, Immutable, Alias("kv.PartitionPart")]
internal sealed record PartitionPart([property: Id(0)] string Separator)
{
    /// <summary>What an append stores.</summary>
    [Id(1)]
    public ImmutableArray<ValueContent> Values { get; init; } = [];

    /// <summary>The last number that an append expects.</summary>
    [Id(2)]
    public long? Expect { get; init; }

    /// <summary>The keys of a page, or of a trim.</summary>
    [Id(3)]
    public KeyInterval? Keys { get; init; }

    /// <summary>The most rows of a page.</summary>
    [Id(4)]
    public int Limit { get; init; }

    [Id(5)]
    public PageKind Kind { get; init; }

    /// <summary>How long an empty page may wait for a key, in milliseconds.</summary>
    [Id(6)]
    public long Wait { get; init; }

    /// <summary>From the proposer to itself: the bucket is a read-only copy, whose records keep the source's revisions.</summary>
    [Id(7)]
    public bool IsInCopy { get; init; }

    public long Bytes() => Values.Sum(static value => (long)value.Value.Length);
}

[GenerateSerializer, Alias("kv.PageKind")]
internal enum PageKind
{
    /// <summary>The keys that have a value.</summary>
    Names,

    /// <summary>The same with their values.</summary>
    Values,

    /// <summary>The keys that a trim has taken and that are still stored, and those that a transaction holds.</summary>
    Trimmed,
}

/// <summary>Some keys of a partition, in the order of the interval that was asked for.</summary>
/// <param name="Rows">The keys.</param>
/// <param name="UpTo">The last key that the page covers, which may be a deleted one; null if it covers the whole interval.</param>
[GenerateSerializer, Immutable, Alias("kv.RowPage")]
internal sealed record RowPage([property: Id(0)] ImmutableArray<PageRow> Rows, [property: Id(1)] string? UpTo)
{
    /// <summary>From an acceptor: that of all its records of the bucket. Null while one is damaged or being written.</summary>
    [Id(2)]
    public ulong? Checksum { get; init; }

    public long Bytes() => Rows.Sum(static row => (long)row.Key.Length + (row.Content?.Value.Length ?? 0));
}

/// <summary>A key of a page.</summary>
/// <param name="Key">The key.</param>
/// <param name="Content">Its value, if values were asked for. Null then means that all replicas have lost it.</param>
/// <param name="Digest">From an acceptor: that of its record.</param>
/// <param name="State">From an acceptor: what its index knows.</param>
[GenerateSerializer, Immutable, Alias("kv.PageRow")]
internal readonly record struct PageRow(
    [property: Id(0)] string Key, [property: Id(1)] ValueContent? Content = null, [property: Id(2)] uint Digest = 0,
    [property: Id(3)] RowState State = RowState.Unknown);

[GenerateSerializer, Alias("kv.RowState")]
internal enum RowState
{
    /// <summary>The record must be read.</summary>
    Unknown,

    /// <summary>It has neither a value nor an intent.</summary>
    Deleted,

    /// <summary>It has a value that never expires, and no intent.</summary>
    Lasting,
}

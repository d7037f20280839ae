namespace OrleansKv.Replicas;

/// <summary>A node's part in one round of a bulk write. The reply has an answer for each item, in their order.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkCall")]
internal abstract record BulkCall : LinkMessage
{
    /// <inheritdoc cref="MergeCommand.KindVersion"/>
    public abstract long? KindVersion { get; init; }
}

/// <summary>Asks what the replicas hold. One that is not complete for the given N answers <see cref="Holding.Unusual"/>.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkProbeCall")]
internal sealed record BulkProbeCall(
    [property: Id(0)] string Bucket, [property: Id(1)] int CompleteUpTo, [property: Id(2)] ImmutableArray<BulkKey> Keys) : BulkCall
{
    [Id(3)]
    public override long? KindVersion { get; init; }

    public override long Bytes() => Keys.Sum(static key => (long)key.Key.Length);
}

[GenerateSerializer, Immutable, Alias("kv.BulkProbeDone")]
internal sealed record BulkProbeDone([property: Id(0)] ImmutableArray<Probed> Answers) : LinkMessage;

/// <summary>As <see cref="IKeyRangeGrain.WriteAsync"/>.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMintCall")]
internal sealed record BulkMintCall(
    [property: Id(0)] string Bucket,
    [property: Id(1)] ConflictPolicy Conflict,
    [property: Id(2)] DateTimeOffset Deadline,
    [property: Id(3)] ImmutableArray<BulkMint> Writes) : BulkCall
{
    [Id(4)]
    public override long? KindVersion { get; init; }

    public override long Bytes() => Writes.Sum(static write => (long)write.Key.Key.Length + write.Content.Value.Length);
}

[GenerateSerializer, Immutable, Alias("kv.BulkMintDone")]
internal sealed record BulkMintDone([property: Id(0)] ImmutableArray<BulkMinted> Answers) : LinkMessage
{
    public override long Bytes() => Answers.Sum(static minted => minted.Set?.Value.Length ?? 0L);
}

/// <summary>As <see cref="IKeyRangeGrain.MergeAsync"/>, for new writes.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMergeCall")]
internal sealed record BulkMergeCall(
    [property: Id(0)] string Bucket, [property: Id(1)] ConflictPolicy Conflict, [property: Id(2)] ImmutableArray<BulkMerge> Sets) : BulkCall
{
    [Id(3)]
    public override long? KindVersion { get; init; }

    public override long Bytes() => Sets.Sum(static merge => (long)merge.Key.Key.Length + merge.Set.Value.Length);
}

[GenerateSerializer, Immutable, Alias("kv.BulkMergeDone")]
internal sealed record BulkMergeDone([property: Id(0)] ImmutableArray<WriteStatus> Answers) : LinkMessage;

/// <summary>A key, its range, and the version of the ring by which the coordinator chose the replica.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkKey")]
internal readonly record struct BulkKey([property: Id(0)] string Key, [property: Id(1)] int Range, [property: Id(2)] long RingVersion);

/// <summary>What a replica holds of a key.</summary>
[GenerateSerializer, Alias("kv.Holding")]
internal enum Holding
{
    /// <summary>Something large or damaged, or the replica cannot tell. The key must be written alone.</summary>
    Unusual,
    Nothing,
    Value,

    /// <summary>Only deletes and expired values.</summary>
    Ended,
}

/// <summary>What a replica holds, and the digest of that.</summary>
[GenerateSerializer, Immutable, Alias("kv.Probed")]
internal readonly record struct Probed([property: Id(0)] Holding Holding, [property: Id(1)] uint Digest = 0);

/// <summary>A write for its minter. An empty context is sent as null.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMint")]
internal readonly record struct BulkMint(
    [property: Id(0)] BulkKey Key,
    [property: Id(1)] ValueContent Content,
    [property: Id(2)] CausalContext? Context,
    [property: Id(3)] bool IfAbsent,
    [property: Id(4)] WriteId? WriteId = null);

/// <summary>
/// A <see cref="WriteReply"/>. The set is encoded as in the log, so the coordinator passes it on unread. The new version is given by its
/// index among the siblings.
/// </summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMinted")]
internal readonly record struct BulkMinted(
    [property: Id(0)] WriteStatus Status,
    [property: Id(1)] CallBatch? Set,
    [property: Id(2)] int Sibling,
    [property: Id(3)] ulong Replaces = 0);

/// <summary>The set of a <see cref="BulkMinted"/>, for another home replica.</summary>
[GenerateSerializer, Immutable, Alias("kv.BulkMerge")]
internal readonly record struct BulkMerge(
    [property: Id(0)] BulkKey Key, [property: Id(1)] CallBatch Set, [property: Id(2)] ulong Replaces = 0);

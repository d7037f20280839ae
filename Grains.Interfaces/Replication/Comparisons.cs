namespace OrleansKv.Replication;

/// <summary>What keeps a target's bucket from simply following its source. The numbers are stored and sent.</summary>
[GenerateSerializer, Alias("kv.CopyState")]
internal enum CopyState
{
    Follows,

    /// <summary>The target has a deletion of many keys that the source lacks.</summary>
    HasDeleted,

    /// <summary>The linearizable bucket has values, and is no copy.</summary>
    HasValues,

    /// <summary>The copy is from this source, but not all of it from this link. It may be behind, but not ahead.</summary>
    MayBeAhead,

    /// <summary>The copy is from another history. Each of its values must be the source's.</summary>
    MayHaveDiverged,

    /// <summary>The source replaces what the copy has.</summary>
    ToOverwrite,
}

/// <summary>The part of a receipt that needs feature level 2 on both sides. Times of deletions are the target's, in Unix ms.</summary>
/// <param name="History">The target's history: it changes when the cluster is rebuilt or restored.</param>
/// <param name="Generation">The bucket's generation, also if the batch was not stored.</param>
[GenerateSerializer, Immutable, Alias("kv.TargetReport")]
internal sealed record TargetReport([property: Id(0)] string History, [property: Id(1)] string? Generation)
{
    [Id(2)]
    public CopyState State { get; init; }

    /// <inheritdoc cref="Checkpoint.SharedUpTo"/>
    [Id(3)]
    public long SharedUpTo { get; init; }

    /// <inheritdoc cref="BucketCopy.ForgottenUpTo"/>
    [Id(4)]
    public long ForgottenUpTo { get; init; }

    [Id(5)]
    public int KeyRanges { get; init; }

    /// <summary>How far the target's own working links have sent the bucket; null if it has none.</summary>
    [Id(6)]
    public DateTimeOffset? SentUpTo { get; init; }

    /// <summary>The digests that were asked for; null if they have the source's sum.</summary>
    [Id(7)]
    public DigestPage? Digests { get; init; }

    /// <summary>In the answer to a check: how far the target's former link to the source had come, if that is too long ago.</summary>
    [Id(8)]
    public DateTimeOffset? PartedAt { get; init; }

    /// <summary>In the answer to a check: when the target last emptied the bucket, as far as it remembers.</summary>
    [Id(9)]
    public DateTimeOffset? EmptiedAt { get; init; }
}

/// <summary>A stored key, in a form that is the same in every cluster.</summary>
/// <param name="Key">Its stored name.</param>
/// <param name="Value">A hash of what readers see; 0 if that is nothing.</param>
/// <param name="Version">The revision, or else a hash of the versions' ids; 0 without a record.</param>
/// <param name="Written">The hybrid timestamp of the last write.</param>
[GenerateSerializer, Immutable, Alias("kv.ValueDigest")]
internal sealed record ValueDigest(
    [property: Id(0)] string Key, [property: Id(1)] ulong Value = 0, [property: Id(2)] long Version = 0,
    [property: Id(3)] long Written = 0);

/// <summary>The digests of all keys up to a name; to the end if that is null.</summary>
[GenerateSerializer, Immutable, Alias("kv.DigestPage")]
internal sealed record DigestPage([property: Id(0)] ImmutableArray<ValueDigest> Keys, [property: Id(1)] string? UpTo);

/// <summary>What one request has found in a part of a linked bucket. The differences are those that are left after any repair.</summary>
[GenerateSerializer, Immutable, Alias("kv.VerifiedPage")]
internal sealed record VerifiedPage
{
    public const int MaxExamples = 10;

    [Id(0)]
    public long Compared { get; init; }

    [Id(1)]
    public long Missing { get; init; }

    [Id(2)]
    public long Extra { get; init; }

    [Id(3)]
    public long Different { get; init; }

    [Id(4)]
    public long Repaired { get; init; }

    /// <summary>Keys that were written during each look at them.</summary>
    [Id(5)]
    public long Changing { get; init; }

    [Id(6)]
    public ImmutableArray<string> Examples { get; init; } = [];

    [Id(7)]
    public string? Next { get; init; }

    /// <summary>A link must catch up first. Nothing is counted, and <see cref="Next"/> leads to the same part.</summary>
    [Id(8)]
    public bool IsBehind { get; init; }
}

namespace OrleansKv.Changes;

/// <summary>A node's change journals, as other nodes read them. Key: the node's name; pinned to it.</summary>
[Alias("kv.IJournalGrain")]
internal interface IJournalGrain : IGrainWithStringKey
{
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Returns the entries after a position.</summary>
    [Alias("Read"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<JournalReply> ReadAsync(JournalRequest request);

    /// <summary>Reads keys from the node's replicas, from the first one on, until the bytes are used up.</summary>
    [Alias("Fetch"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask<ImmutableArray<HeldState>> FetchAsync(StatesRequest request);
}

/// <summary>A position in one node's journal.</summary>
/// <param name="Run">Names one start of the node with this journal; 0 if the reader has not met the node.</param>
/// <param name="Number">The last entry that was read. Entries are numbered by the node's clock, in Unix microseconds.</param>
[GenerateSerializer, Immutable, Alias("kv.JournalPosition")]
internal readonly record struct JournalPosition([property: Id(0)] uint Run, [property: Id(1)] long Number);

/// <summary>Asks for entries.</summary>
/// <param name="Bucket">The bucket with its properties, which the node may have missed.</param>
/// <param name="After">Where to begin; null for the end.</param>
/// <param name="Prefix">What the keys begin with.</param>
/// <param name="MaxKeys">The most distinct keys.</param>
/// <param name="Wait">For a long poll, how long to wait for an entry.</param>
[GenerateSerializer, Immutable, Alias("kv.JournalRequest")]
internal sealed record JournalRequest(
    [property: Id(0)] WrittenBucket Bucket,
    [property: Id(1)] JournalPosition? After,
    [property: Id(2)] string Prefix,
    [property: Id(3)] int MaxKeys,
    [property: Id(4)] TimeSpan Wait = default)
{
    /// <summary>Whether the end must cover the acknowledged transactions whose keys are not settled yet.</summary>
    [Id(5)]
    public bool SettlesIntents { get; init; }
}

/// <summary>Entries of a journal.</summary>
/// <param name="Status">Whether they follow the requested position.</param>
/// <param name="From">The position that they follow.</param>
/// <param name="Entries">The packed entries.</param>
/// <param name="UpTo">The number up to which the journal was read.</param>
/// <param name="IsEnd">Whether that covers all commits that had ended when the request came.</param>
[GenerateSerializer, Immutable, Alias("kv.JournalReply")]
internal sealed record JournalReply(
    [property: Id(0)] JournalStatus Status,
    [property: Id(1)] JournalPosition From = default,
    [property: Id(2)] CallBatch? Entries = null,
    [property: Id(3)] long UpTo = 0,
    [property: Id(4)] bool IsEnd = false)
{
    /// <inheritdoc cref="Listing.HeldNames.MetIntents"/>
    [Id(5)]
    public bool MetIntents { get; init; }
}

[GenerateSerializer, Alias("kv.JournalStatus")]
internal enum JournalStatus
{
    Ok,

    /// <summary>Some entries after the requested position are gone.</summary>
    Gap,

    /// <summary>The node knows later properties, without a feed.</summary>
    Off,

    /// <summary>The node is stopping, or has not stored the start of its run.</summary>
    Unavailable,
}

/// <summary>Asks for what a node holds of some keys of a bucket, or of its cells.</summary>
[GenerateSerializer, Immutable, Alias("kv.StatesRequest")]
internal sealed record StatesRequest(
    [property: Id(0)] string Bucket,
    [property: Id(1)] ImmutableArray<WantedKey> Keys,
    [property: Id(2)] bool WithValues,
    [property: Id(3)] int MaxBytes);

[GenerateSerializer, Immutable, Alias("kv.WantedKey")]
internal readonly record struct WantedKey([property: Id(0)] string Key, [property: Id(1)] int Range, [property: Id(2)] long RingVersion);

/// <summary>What a node holds of a key.</summary>
/// <param name="Reply">The replica's answer.</param>
/// <param name="Entry">The key's last entry that any reader has asked for; the default if the node remembers none.</param>
/// <param name="Stamp">That entry's stamp.</param>
/// <param name="Vote">What the record of a linearizable key counts for.</param>
[GenerateSerializer, Immutable, Alias("kv.HeldState")]
internal readonly record struct HeldState(
    [property: Id(0)] ReadReply Reply, [property: Id(1)] JournalPosition Entry, [property: Id(2)] uint Stamp,
    [property: Id(3)] VoteKind Vote = VoteKind.Accepted);

/// <summary>What a learner may conclude from an acceptor's record.</summary>
[GenerateSerializer, Alias("kv.VoteKind")]
internal enum VoteKind
{
    /// <summary>It counts toward a quorum.</summary>
    Accepted,

    /// <summary>Repair may have brought it after a later proposer had asked for the key.</summary>
    MayBeCopy,

    /// <summary>The same, and that proposer may be this node's own.</summary>
    Contested,
}

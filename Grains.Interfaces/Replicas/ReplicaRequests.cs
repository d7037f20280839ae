using System.Runtime.InteropServices;
using OrleansKv.Deletions;

namespace OrleansKv.Replicas;

/// <summary>
/// A vnode: one replica of one key range, pinned to its node. Key: <c>range@node</c>, see <see cref="KeyRangeId"/>. A call
/// that is not answered is forgotten after the longest time-out that may be configured for replicas, so that a hung
/// one does not fill its callers' memory.
/// </summary>
[Alias("kv.IKeyRangeGrain")]
internal interface IKeyRangeGrain : IGrainWithStringKey
{
    /// <summary>The longest that a caller waits for an answer, as a time span in words.</summary>
    const string LongestCall = "00:00:10";

    /// <summary>Mints a dot for a client write, stores the resulting version set and returns it.</summary>
    [Alias("Write"), ResponseTimeout(LongestCall)]
    ValueTask<WriteReply> WriteAsync(WriteCommand command);

    /// <summary>Carries out an operation on a cell of a data type's value, as <see cref="WriteAsync"/> does a write.</summary>
    [Alias("Apply"), ResponseTimeout(LongestCall)]
    ValueTask<WriteReply> ApplyAsync(WriteCommand command);

    /// <summary>Joins a version set with the stored one.</summary>
    [Alias("Merge"), ResponseTimeout(LongestCall)]
    ValueTask<WriteStatus> MergeAsync(MergeCommand command);

    /// <summary>Returns what the replica knows of a key.</summary>
    [Alias("Read"), ResponseTimeout(LongestCall)]
    ValueTask<ReadReply> ReadAsync(ObjectKey key, long ringVersion);

    /// <summary>
    /// Returns what the replica knows of a key without the values, which it has read and checked all the same: media types and bytes are left out, so that
    /// contents do not match their checksums.
    /// </summary>
    [Alias("ReadDigest"), ResponseTimeout(LongestCall)]
    ValueTask<ReadReply> ReadDigestAsync(ObjectKey key, long ringVersion);

    /// <summary>
    /// Returns what <see cref="ReadAsync"/> does, or <see cref="ReadStatus.Same"/> where the replica holds the version set of a digest: who
    /// asks has that, so that it is neither read nor sent.
    /// </summary>
    [Alias("ReadUnless"), ResponseTimeout(LongestCall)]
    ValueTask<ReadReply> ReadUnlessAsync(ObjectKey key, long ringVersion, uint digest);
}

/// <summary>Encoded records or version sets, sent as one block of bytes.</summary>
[GenerateSerializer(IncludePrimaryConstructorParameters = false), Immutable, Alias("kv.CallBatch")]
internal sealed record CallBatch(ImmutableArray<byte> Value)
{
    /// <summary>What is sent: Orleans writes an array of bytes in one piece, and an immutable one byte by byte.</summary>
    [Id(0)]
    private readonly byte[]? _bytes = ImmutableCollectionsMarshal.AsArray(Value);

    /// <summary>The bytes.</summary>
    public ImmutableArray<byte> Value => ImmutableCollectionsMarshal.AsImmutableArray(_bytes);
}

/// <summary>A client write for the replica that is to mint its dot.</summary>
/// <param name="Key">The object.</param>
/// <param name="Content">What to write.</param>
/// <param name="Context">What the client had read; empty when it wrote without a context.</param>
/// <param name="Conflict">The bucket's conflict policy.</param>
/// <param name="Precondition">What must hold, or null.</param>
/// <param name="Known">What a quorum of replicas knew just before; joined in before the precondition is looked at. Null without a
/// precondition, but for a retry, and for the removal of a part of a value of a data type.</param>
/// <param name="RingVersion">The version of the ring by which the coordinator chose this replica.</param>
/// <param name="Deadline">When the coordinator gives this replica up and asks another; a dot is not minted later.</param>
/// <param name="StandIn">Whom the replica stands in for; null for a home replica.</param>
/// <param name="IsTouch">Whether the content is what is there, with another expiry: it keeps its time, so that whatever was written since
/// is later.</param>
/// <param name="KnownDigest">In the place of <paramref name="Known"/>, its digest: a replica that holds something else refuses the write.
/// Null where there is no such condition.</param>
[GenerateSerializer, Immutable, Alias("kv.WriteCommand")]
internal sealed record WriteCommand(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] ValueContent Content,
    [property: Id(2)] CausalContext Context,
    [property: Id(3)] ConflictPolicy Conflict,
    [property: Id(4)] Precondition? Precondition,
    [property: Id(5)] VersionSet? Known,
    [property: Id(6)] long RingVersion,
    [property: Id(7)] DateTimeOffset Deadline,
    [property: Id(8)] StandIn? StandIn = null,
    [property: Id(9)] bool IsTouch = false,
    [property: Id(10)] uint? KnownDigest = null)
{
    /// <inheritdoc cref="MergeCommand.KindVersion"/>
    [Id(11)]
    internal long? KindVersion { get; init; }

    /// <summary>Another minter may have made this write already, so a failed condition must say what the replica has seen.</summary>
    [Id(12)]
    internal bool AsksForSeen { get; init; }

    /// <summary>A replica that has a receipt for this id makes no new version, and answers with the dot of the first.</summary>
    [Id(13)]
    internal WriteId? WriteId { get; init; }
}

/// <summary>Tells the retry of a write from another request under the same idempotency key. Sent only from feature level 3 on.</summary>
/// <param name="Key">The hash of the idempotency key.</param>
/// <param name="Fingerprint">The hash of what the request asks for.</param>
[GenerateSerializer, Immutable, Alias("kv.WriteId")]
internal sealed record WriteId([property: Id(0)] ulong Key, [property: Id(1)] uint Fingerprint);

/// <summary>What must hold of the key's present version set for a write to be made (RFC 9110, section 13).</summary>
/// <param name="MustBeAbsent"><c>If-None-Match: *</c>: the key has no live value.</param>
/// <param name="ETags"><c>If-Match</c>: the present entity tag is one of these; a single <c>*</c> means that the key has a live value. Empty: no such condition.</param>
[GenerateSerializer, Immutable, Alias("kv.Precondition")]
public sealed record Precondition(
    [property: Id(0)] bool MustBeAbsent,
    [property: Id(1)] ImmutableArray<string> ETags);

/// <summary>Says that a replica takes a write as a fallback, in place of home replicas that cannot be reached.</summary>
/// <param name="Targets">The nodes of those home replicas, at least one: each is to have the write as soon as it can be reached.</param>
/// <param name="N">The number of home replicas that the key's bucket has.</param>
[GenerateSerializer, Immutable, Alias("kv.StandIn")]
internal sealed record StandIn(
    [property: Id(0)] ImmutableArray<string> Targets,
    [property: Id(1)] int N);

/// <summary>A replica's answer to a client write.</summary>
/// <param name="Status">What happened.</param>
/// <param name="Set">The key's version set after the write, to be merged into the other replicas; null unless it is stored, or may be after all, as other writes build on one that the store then does not take.</param>
/// <param name="Dot">The dot minted for the write; meaningful with a set.</param>
[GenerateSerializer, Immutable, Alias("kv.WriteReply")]
internal sealed record WriteReply(
    [property: Id(0)] WriteStatus Status,
    [property: Id(1)] VersionSet? Set,
    [property: Id(2)] Dot Dot)
{
    /// <summary>Where a condition has failed, and the command asks for it: the writes that the replica knew of.</summary>
    [Id(3)]
    internal CausalContext? Seen { get; init; }

    /// <summary>The fingerprint of a record whose merge with the set gives just the set; 0 for none, as below feature level 3.</summary>
    [Id(4)]
    internal ulong Replaces { get; init; }
}

/// <summary>How a replica answered a write.</summary>
[GenerateSerializer, Alias("kv.WriteStatus")]
internal enum WriteStatus
{
    /// <summary>Stored, durably as the node's store defines it.</summary>
    Stored,

    /// <summary>The precondition did not hold; nothing was written.</summary>
    PreconditionFailed,

    /// <summary>The key already has as many siblings as the limit allows; nothing was written.</summary>
    TooManySiblings,

    /// <summary>The content did not match its checksum on arrival; nothing was written.</summary>
    ChecksumMismatch,

    /// <summary>What the replica holds of the key fails its checksum, so it must not mint a dot for it; nothing was written.</summary>
    StoredContentDamaged,

    /// <summary>The coordinator goes by an older ring than the replica, or the replica by one that its node is not in; nothing was written.</summary>
    StaleRing,

    /// <summary>The deadline had passed before a dot was minted; nothing was written.</summary>
    DeadlinePassed,

    /// <summary>The node's disk has no space left; nothing was written. Reads go on, and writes once there is space.</summary>
    StoreFull,

    /// <summary>More waits for the node's disk than may; nothing was written.</summary>
    StoreOverloaded,

    /// <summary>The node's store has failed, or cannot be reached: whether the write is durable there is unknown.</summary>
    StoreFailed,

    /// <summary>
    /// The increment is for another cell of its counter: for a share where the first cell is full, else for that one. Nothing was written.
    /// </summary>
    OtherCell,

    /// <summary>A counter would come to a number that is too large; nothing was written.</summary>
    NumberTooLarge,

    /// <summary>A value has as many elements as it may; nothing was written.</summary>
    TooManyElements,

    /// <summary>The coordinator does not know yet that the bucket has a type: nobody would find the value. Nothing was written.</summary>
    BucketHasType,

    /// <summary>The replica holds something else than <see cref="WriteCommand.KnownDigest"/> says; nothing was written.</summary>
    HoldsOther,

    /// <summary>
    /// Stored, and the replica holds a delete or an expired value that the sender's set lacks. The entity tag of the key depends on it.
    /// Only a merge with <see cref="MergeCommand.IsNewWrite"/> gets this answer.
    /// </summary>
    StoredBesideDelete,

    /// <summary>
    /// The bucket is linearizable, or may be about to become so, and this write would bypass ballots. Nothing was written.
    /// </summary>
    NeedsConsensus,

    /// <summary>The replica does not hold the key, and its node is near its memory limit. Nothing was written.</summary>
    MemoryFull,

    /// <summary>The CRDT expires, and the operation does not say when its change does. Nothing was written.</summary>
    NeedsExpiry,

    /// <summary>The idempotency key was used for a different request to this key. Nothing was written.</summary>
    KeyReused,
}

/// <summary>
/// A version set for a replica to join with its own: the spread of a write, or a repair. It has no deadline: what it
/// carries exists already, and a replica that learns of it late is better off than one that never does.
/// </summary>
/// <param name="Key">The object.</param>
/// <param name="Set">What the sender knows of it.</param>
/// <param name="Conflict">The bucket's conflict policy.</param>
/// <param name="RingVersion">The version of the ring by which the sender chose this replica.</param>
/// <param name="StandIn">Whom the replica stands in for; null for a home replica.</param>
[GenerateSerializer, Immutable, Alias("kv.MergeCommand")]
internal sealed record MergeCommand(
    [property: Id(0)] ObjectKey Key,
    [property: Id(1)] VersionSet Set,
    [property: Id(2)] ConflictPolicy Conflict,
    [property: Id(3)] long RingVersion,
    [property: Id(4)] StandIn? StandIn = null)
{
    /// <summary>True for the spread of a client's write, whose coordinator has yet to answer the client.</summary>
    [Id(5)]
    public bool IsNewWrite { get; init; }

    /// <summary>
    /// What the receiver gave out before the set was read. A replica takes a copy of a linearizable key only if it has forgotten none
    /// since.
    /// </summary>
    [Id(6)]
    internal long RepairTicket { get; init; }

    /// <summary>When the bucket last changed its kind, by the coordinator's catalog. A replica that knows better refuses.</summary>
    [Id(7)]
    internal long? KindVersion { get; init; }

    /// <inheritdoc cref="WriteReply.Replaces"/>
    [Id(8)]
    internal ulong Replaces { get; init; }
}

/// <summary>A replica's answer to a read.</summary>
/// <param name="Status">What was found.</param>
/// <param name="Set">What the replica knows; null unless found.</param>
/// <param name="CompleteUpTo">The largest N of a bucket of which the replica lacks nothing that its node acknowledged; it does not count where a read of a bucket with a larger one is to be strict.</param>
[GenerateSerializer, Immutable, Alias("kv.ReadReply")]
internal sealed record ReadReply(
    [property: Id(0)] ReadStatus Status,
    [property: Id(1)] VersionSet? Set,
    [property: Id(2)] int CompleteUpTo = int.MaxValue)
{
    /// <summary>An unfinished deletion that covers the key. The coordinator may have missed it.</summary>
    [Id(3)]
    internal Deletion? Deletion { get; init; }

    /// <summary>The replica takes no plain writes of the key. A coordinator that expects plain values has another catalog.</summary>
    [Id(4)]
    internal bool IsFenced { get; init; }

    /// <summary>The catalog's version in which the bucket last changed its kind, as the replica knows it.</summary>
    [Id(5)]
    internal long KindVersion { get; init; }

    /// <summary>The node may have forgotten a value of the key, or that the bucket has changed its kind.</summary>
    [Id(6)]
    internal bool IsUnsure { get; init; }
}

/// <summary>How a replica answered a read.</summary>
[GenerateSerializer, Alias("kv.ReadStatus")]
internal enum ReadStatus
{
    /// <summary>The replica knows the key; tombstones count.</summary>
    Found,

    /// <summary>The replica knows nothing of the key.</summary>
    Missing,

    /// <summary>What the replica holds fails its checksum: it is not served and counts as missing.</summary>
    Corrupt,

    /// <summary>The coordinator goes by an older ring than the replica, or the replica by one that its node is not in.</summary>
    StaleRing,

    /// <summary>The replica holds the version set whose digest the question had.</summary>
    Same,
}

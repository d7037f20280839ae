using Orleans.Concurrency;

namespace OrleansKv.Replicas;

/// <summary>
/// Receives batches of calls for a node's replicas, and of replies to its own calls. Key: the node's name, or <c>LANE@NAME</c> for those
/// that only receive batches; pinned to the node.
/// </summary>
[Alias("kv.ILinkGrain")]
internal interface ILinkGrain : IGrainWithStringKey
{
    /// <summary>One way: each reply returns in a later batch, so that a slow key delays no other.</summary>
    [Alias("Deliver"), OneWay]
    ValueTask DeliverAsync(EnvelopeBatch batch);

    /// <summary>The same in the usual form. Only a message that is larger than a batch travels unpacked.</summary>
    [Alias("DeliverPacked"), OneWay]
    ValueTask DeliverPackedAsync(PackedBatch packed);

    /// <summary>Shows that messages pass in both directions.</summary>
    [Alias("Ping"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask PingAsync(LinkSender from);

    /// <summary>Has other nodes take over as minters and proposers. A node calls its own before an orderly stop.</summary>
    [Alias("Resign"), ResponseTimeout(IKeyRangeGrain.LongestCall)]
    ValueTask ResignAsync();

    /// <summary>Takes those roles back. A node calls its own at the end of its start.</summary>
    [Alias("Return"), ResponseTimeout("00:05:00")]
    ValueTask ReturnAsync();
}

/// <summary>A node, and the generation of its silo.</summary>
[GenerateSerializer, Immutable, Alias("kv.LinkSender")]
internal readonly record struct LinkSender([property: Id(0)] string Node, [property: Id(1)] int Generation);

/// <summary>All that one node had ready for another.</summary>
[GenerateSerializer, Immutable, Alias("kv.LinkBatch")]
internal sealed record EnvelopeBatch([property: Id(0)] LinkSender From, [property: Id(1)] ImmutableArray<Envelope> Messages);

/// <summary>
/// A batch that travels as one run of bytes. Orleans' generated codecs take a header, a type and a reference for each small object, and
/// the JIT needs seconds to optimize their large methods. The format has no field ids, so a change needs a new feature level.
/// </summary>
[Immutable, Alias("kv.PackedBatch")]
internal sealed record PackedBatch(EnvelopeBatch Batch);

/// <summary>A call, or a reply to the call with the same id.</summary>
[GenerateSerializer, Immutable, Alias("kv.Envelope")]
internal readonly record struct Envelope([property: Id(0)] long Id, [property: Id(1)] LinkMessage Message);

[GenerateSerializer, Immutable, Alias("kv.LinkMessage")]
internal abstract record LinkMessage
{
    /// <summary>The bytes of the values in it.</summary>
    public virtual long Bytes() => 0;

    protected static long BytesOf(VersionSet? set) =>
        set?.Siblings.Aggregate(0L, static (sum, each) => sum + each.Content.Value.Length) ?? 0;
}

/// <summary>As <see cref="IKeyRangeGrain.ReadAsync"/>, or with a digest as <see cref="IKeyRangeGrain.ReadUnlessAsync"/>.</summary>
[GenerateSerializer, Immutable, Alias("kv.ReadCall")]
internal sealed record ReadCall(
    [property: Id(0)] int Range, [property: Id(1)] long RingVersion, [property: Id(2)] ObjectKey Key, [property: Id(3)] uint? Digest)
    : LinkMessage;

[GenerateSerializer, Immutable, Alias("kv.ReadDone")]
internal sealed record ReadDone([property: Id(0)] ReadReply Reply) : LinkMessage
{
    public override long Bytes() => BytesOf(Reply.Set);
}

/// <summary>A new write for a replica, which replies with a <see cref="MergeDone"/>.</summary>
[GenerateSerializer, Immutable, Alias("kv.StoreCall")]
internal sealed record StoreCall([property: Id(0)] int Range, [property: Id(1)] MergeCommand Command) : LinkMessage
{
    public override long Bytes() => BytesOf(Command.Set);
}

[GenerateSerializer, Immutable, Alias("kv.MergeDone")]
internal sealed record MergeDone([property: Id(0)] WriteStatus Status) : LinkMessage;

/// <summary>A write for its minter. If it tells early, it replies twice: when the version is made, and when it is durable.</summary>
[GenerateSerializer, Immutable, Alias("kv.MintCall")]
internal sealed record MintCall(
    [property: Id(0)] int Range,
    [property: Id(1)] WriteCommand Command,
    [property: Id(2)] bool IsOperation,
    [property: Id(3)] bool TellsEarly) : LinkMessage
{
    public override long Bytes() => Command.Content.Value.Length + BytesOf(Command.Known);
}

/// <summary>The minter's reply. The new version lacks its value if that is the one which the caller has sent.</summary>
[GenerateSerializer, Immutable, Alias("kv.MintDone")]
internal sealed record MintDone([property: Id(0)] WriteReply Reply, [property: Id(1)] bool LacksValue, [property: Id(2)] bool IsEarly)
    : LinkMessage
{
    public override long Bytes() => BytesOf(Reply.Set);
}

/// <summary>A node asks for a range's mint lock. Of two requests, the one with the lower ticket goes first.</summary>
[GenerateSerializer, Immutable, Alias("kv.YieldCall")]
internal sealed record YieldCall([property: Id(0)] string Node, [property: Id(1)] int Range, [property: Id(2)] long Ticket) : LinkMessage
{
    /// <summary>The caller's tenure. It shows whether the caller asks after it has handed over its roles.</summary>
    [Id(3)]
    public long Tenure { get; init; }
}

/// <summary>A node has started. It takes its roles back when it is ready.</summary>
[GenerateSerializer, Immutable, Alias("kv.ReturnCall")]
internal sealed record ReturnCall(
    [property: Id(0)] MemberRecord Member, [property: Id(1)] bool IsReady, [property: Id(2)] bool AwaitsHints = false) : LinkMessage;

/// <summary>The reply to both: whether the replying node may have writes that the caller lacks.</summary>
[GenerateSerializer, Immutable, Alias("kv.RoleReply")]
internal sealed record RoleReply([property: Id(0)] bool IsAhead) : LinkMessage
{
    /// <summary>To a return: whether the caller had announced its stop.</summary>
    [Id(1)]
    public bool HadResigned { get; init; }

    /// <summary>To a return: whether the replying node has known an earlier silo of the caller.</summary>
    [Id(2)]
    public bool HasRestarted { get; init; }
}

/// <summary>The replica has thrown, or its node has not replied. The call may have been carried out.</summary>
[GenerateSerializer, Immutable, Alias("kv.CallFailed")]
internal sealed record CallFailed([property: Id(0)] string Reason) : LinkMessage
{
    public static CallFailed TimedOut { get; } = new("The node did not reply in time.");
}

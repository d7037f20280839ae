namespace OrleansKv.Redis;

/// <summary>Carries pub/sub commands to the Redis listeners of all nodes, at most once. A singleton of the silo.</summary>
internal interface IBroadcast
{
    /// <summary>The most bytes that a command may carry.</summary>
    int MaxBytes { get; }

    /// <summary>This node's name.</summary>
    string Node { get; }

    /// <summary>The names of the other nodes.</summary>
    IEnumerable<string> Others { get; }

    /// <summary>Whether all nodes take several messages in one command, and tell of their subscriptions: feature level 3.</summary>
    bool HasBatches { get; }

    /// <summary>Sets this node's receiver. It must return at once, and run commands in the order of the calls.</summary>
    void Listen(Func<byte[][], Task<BroadcastDone>> receiver);

    /// <summary>The answers of the nodes that are up. No node receives the command after one that is sent once this call ended.</summary>
    Task<BroadcastDone[]> SendAsync(byte[][] command);

    /// <summary>The same for one other node. Its answer is <see cref="BroadcastDone.Nothing"/> if it is down.</summary>
    Task<BroadcastDone> SendAsync(string node, byte[][] command);
}

/// <summary>A command, with the sender's generation and the number of its earlier calls to this node that got no answer.</summary>
[GenerateSerializer, Immutable, Alias("kv.BroadcastCall")]
internal sealed record BroadcastCall(
    [property: Id(0)] ByteStrings Command, [property: Id(1)] LinkSender From, [property: Id(2)] long Losses) : LinkMessage
{
    public override long Bytes() => Command.Bytes();
}

/// <summary>A node's part of the reply.</summary>
/// <param name="Counts">Numbers of subscribers.</param>
/// <param name="Names">Channels or patterns; null if there are too many, or the command asks for none.</param>
[GenerateSerializer, Immutable, Alias("kv.BroadcastDone")]
internal sealed record BroadcastDone([property: Id(0)] ImmutableArray<long> Counts, [property: Id(1)] ByteStrings? Names)
    : LinkMessage
{
    public static BroadcastDone Nothing { get; } = new([], ByteStrings.Of([]));

    public override long Bytes() => (8L * Counts.Length) + (Names?.Bytes() ?? 0);
}

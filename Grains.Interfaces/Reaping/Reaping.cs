namespace OrleansKv.Reaping;

/// <summary>Forgets keys that were deleted or have expired, of the ranges of which its node is the first home replica. Key: the node's name; pinned to it.</summary>
[Alias("kv.IReapGrain")]
internal interface IReapGrain : IGrainWithStringKey
{
    /// <summary>Returns when the grain is there; its rounds then begin by themselves.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>How reaping stands on the node.</summary>
    [Alias("GetStatus")]
    ValueTask<ReapStatus> GetStatusAsync();

    /// <summary>The key ranges of which the node's store holds, or has held, something.</summary>
    /// <exception cref="IOException">The store cannot be read.</exception>
    [Alias("GetRanges")]
    ValueTask<ImmutableArray<int>> GetRangesAsync();
}

/// <summary>How reaping stands on a node.</summary>
/// <param name="Node">The node.</param>
/// <param name="Pending">Keys of the node's first-home ranges that hold nothing but tombstones and values that expire, as of the last round.</param>
/// <param name="Confirmed">Of these, keys of which all nodes have said the same once, and are to say it again.</param>
/// <param name="Reaped">Keys forgotten since the node started.</param>
/// <param name="LastRound">The age of the last round that came to its end; null before the first.</param>
/// <param name="WaitsFor">Why the last round forgot nothing, such as a node that is down; null when nothing stood in its way.</param>
[GenerateSerializer, Immutable, Alias("kv.ReapStatus")]
public sealed record ReapStatus(
    [property: Id(0)] string Node,
    [property: Id(1)] long Pending,
    [property: Id(2)] int Confirmed,
    [property: Id(3)] long Reaped,
    [property: Id(4)] TimeSpan? LastRound,
    [property: Id(5)] string? WaitsFor)
{
    /// <summary>The node's clock.</summary>
    [Id(6)]
    internal DateTimeOffset? Time { get; init; }

    [Id(7)]
    internal bool IsMemoryShort { get; init; }

    [Id(8)]
    internal bool IsRestoring { get; init; }

    /// <summary>The highest number of a <see cref="ReapHorizon"/> that the node has promised.</summary>
    [Id(9)]
    internal long Promised { get; init; }

    /// <summary>Whether the node is about to remove something, which takes a new horizon.</summary>
    [Id(10)]
    internal bool WantsHorizon { get; init; }
}

namespace OrleansKv.Reaping;

/// <summary>How far reaping may have come. Every node of the ring stored its number before anything was removed under it.</summary>
/// <param name="Number">Rises with each horizon. Its upper 32 bits are the version of the ring.</param>
/// <param name="Time">Nothing that was written later has been removed, in Unix milliseconds.</param>
[GenerateSerializer, Immutable, Alias("kv.ReapHorizon")]
internal sealed record ReapHorizon([property: Id(0)] long Number, [property: Id(1)] long Time)
{
    public static ReapHorizon None { get; } = new(0, 0);

    /// <summary>Above the numbers of all earlier rings, and below those of this one.</summary>
    public static long StartOf(long ringVersion) => ringVersion << 32;
}

/// <summary>A node's part in advancing the horizon. Key: the node's name; pinned to it.</summary>
[Alias("kv.IReapHorizonGrain"), DefaultGrainType("reap")]
internal interface IReapHorizonGrain : IGrainWithStringKey
{
    /// <summary>Stores the next number, and the horizon that the caller knows. False if the node cannot, or is old.</summary>
    [Alias("Advance"), ResponseTimeout("00:00:30")]
    ValueTask<bool> AdvanceAsync(long promised, ReapHorizon reached);
}

/// <summary>What a home replica holds of some keys of an old store.</summary>
/// <param name="Status">Whether it could tell.</param>
/// <param name="IsWitness">False if it may lack keys that were never reaped, because its own store is old or new.</param>
/// <param name="Same">The hashes of the keys of which it holds the same version set.</param>
/// <param name="Others">Its version sets of the other keys that it holds. Only those of counters have their values.</param>
[GenerateSerializer, Immutable, Alias("kv.RecallReply")]
internal sealed record RecallReply(
    [property: Id(0)] ExchangeStatus Status,
    [property: Id(1)] bool IsWitness,
    [property: Id(2)] ImmutableArray<ulong> Same,
    [property: Id(3)] ImmutableArray<KeyVersions> Others);

using OrleansKv.Access;

namespace OrleansKv.Scrub;

/// <summary>Asks the nodes to scrub their stores, and how they get on. A stateless worker, of any key.</summary>
[Alias("kv.IClusterScrubGrain")]
internal interface IClusterScrubGrain : IGrainWithIntegerKey
{
    /// <summary>Asks one node for a pass, or with null all. The answer is empty for an unknown node.</summary>
    [Alias("Request"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<ImmutableArray<NodeScrubAnswer>> RequestScrubAsync(string? node);

    [Alias("Get"), AllowClients(AccessNeed.Monitor)]
    ValueTask<ImmutableArray<NodeScrubAnswer>> GetScrubsAsync();
}

/// <summary>Runs a node's scrubs. Key: the node's name; pinned to it. Only nodes whose report has a scrub status know it.</summary>
[Alias("kv.IScrubGrain")]
internal interface IScrubGrain : IGrainWithStringKey
{
    /// <summary>Has the node keep its schedule.</summary>
    [Alias("Start")]
    ValueTask StartAsync();

    /// <summary>Begins a pass. If one is under way, another follows it: that one may be past the damage already.</summary>
    [Alias("Request")]
    ValueTask<ScrubStatus> RequestAsync();
}

/// <summary>A node's status, or why there is none.</summary>
[GenerateSerializer, Immutable, Alias("kv.NodeScrubAnswer")]
internal sealed record NodeScrubAnswer(
    [property: Id(0)] string Node, [property: Id(1)] string? Failure, [property: Id(2)] ScrubStatus? Scrub);

/// <summary>How a node's scrubs stand. The HTTP API shows it as it is.</summary>
/// <param name="Supported">False for a store that has no scrub.</param>
/// <param name="Passes">The passes that the store has completed.</param>
/// <param name="AgeSeconds">Time since the last one ended; null before the first.</param>
/// <param name="Percent">How much of the log the running pass has read; null while none runs.</param>
/// <param name="Queued">Whether another pass follows the running one at once.</param>
/// <param name="DamagedKeys">Keys that are known to be damaged on the node now.</param>
/// <param name="Last">What the last completed pass found.</param>
[GenerateSerializer, Immutable, Alias("kv.ScrubStatus")]
internal sealed record ScrubStatus(
    [property: Id(0)] bool Supported,
    [property: Id(1)] long Passes = 0,
    [property: Id(2)] long? AgeSeconds = null,
    [property: Id(3)] int? Percent = null,
    [property: Id(4)] bool Queued = false,
    [property: Id(5)] long DamagedKeys = 0,
    [property: Id(6)] ScrubResult? Last = null)
{
    /// <summary>As the holder of an access key may see it: only an administrator learns the names of lost keys.</summary>
    public ScrubStatus ShownTo(AccessKey? key) =>
        Last is null || key?.Allows(AccessNeed.AdministerCluster, null) != false ? this : this with { Last = Last with { LostKeys = [] } };
}

/// <summary>What a pass found. Each damaged record is repaired, waiting or lost.</summary>
/// <param name="Bytes">The bytes that it verified.</param>
/// <param name="Damaged">Live records that were damaged.</param>
/// <param name="Repaired">Those that are sound again.</param>
/// <param name="Waiting">Those that could not be repaired yet, mostly because a replica is away.</param>
/// <param name="Lost">Those of which no replica has a sound copy.</param>
/// <param name="Harmless">Damaged stretches without a live record.</param>
/// <param name="LostKeys">The first lost keys.</param>
[GenerateSerializer, Immutable, Alias("kv.ScrubResult")]
internal sealed record ScrubResult(
    [property: Id(0)] long Bytes,
    [property: Id(1)] long Damaged,
    [property: Id(2)] long Repaired,
    [property: Id(3)] long Waiting,
    [property: Id(4)] long Lost,
    [property: Id(5)] long Harmless,
    [property: Id(6)] ImmutableArray<LostKey> LostKeys);

/// <summary>A key as clients name it.</summary>
[GenerateSerializer, Immutable, Alias("kv.LostKey")]
internal sealed record LostKey([property: Id(0)] string Bucket, [property: Id(1)] string Key);

using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Histories;

/// <summary>A version at the moment in which its replica gave it its dot and sent it to its store.</summary>
/// <param name="At">The virtual instant.</param>
/// <param name="Node">The replica's node.</param>
/// <param name="Key">The object.</param>
/// <param name="Version">The version.</param>
/// <param name="Operation">The operation that it was made for; null for the system's own, such as bucket properties.</param>
internal sealed record MintedVersion(TimeSpan At, string Node, ObjectKey Key, VersionedValue Version, Operation? Operation)
{
    public Dot Dot => Version.Dot;

    /// <summary>The replica's key range; null stands for that of the key in a bucket without partitions.</summary>
    public int? Range { get; init; }

    /// <summary>The operation on a value of a data type that it was made for, or null.</summary>
    public DataRecord? Data { get; init; }

    /// <summary>What its coordinator had read before it; null if it read nothing.</summary>
    public CausalContext? Read { get; init; }

    /// <summary>What it replaces: what its client had seen, or for a delete without a context what its coordinator had read.</summary>
    public CausalContext Covers => (Operation is { IsBlindDelete: true } ? Read : Operation?.Context) ?? CausalContext.Empty;

    /// <summary>The virtual instant from which on a clock that is right has it expired; null for never.</summary>
    public TimeSpan? ExpiresAt => Version.Content.ExpiresAt is { } expiry ? MachineClock.ToWorld(DateTimeOffset.FromUnixTimeMilliseconds(expiry)) : null;
}

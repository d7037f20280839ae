using Orleans.Configuration;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Serve;

/// <summary>How the silos of a cluster find each other.</summary>
internal sealed record ServeClusteringSettings
{
    /// <summary>The way. Default <see cref="SiloClustering.Localhost"/>, unless <see cref="Seeds"/> is set.</summary>
    public SiloClustering Kind { get; init; } = SiloClustering.Localhost;

    /// <summary>The nodes to ask for the addresses of the others, with their silo ports: <c>host[:port],...</c>.</summary>
    public string? Seeds { get; init; }

    /// <summary>Tells clusters of one machine apart, for <see cref="SiloClustering.Localhost"/>: the same on all nodes of a cluster, by custom the silo port of the first; 1 to 65,535, default 11,111.</summary>
    public int PrimaryPort { get; init; } = 11_111;

    /// <summary>
    /// The directory in which the nodes list themselves, for <see cref="SiloClustering.Localhost"/>; null: one of this user's, by the
    /// cluster's name and <see cref="PrimaryPort"/>.
    /// </summary>
    public string? Directory { get; init; }

    /// <summary>How to reach the database, in Npgsql's form, for <see cref="SiloClustering.AdoNet"/>. A secret.</summary>
    public string? ConnectionString { get; init; }

    /// <exception cref="ArgumentException"><see cref="Seeds"/> is not of its form.</exception>
    public IReadOnlyList<Seed> ReadSeeds() => Seed.ParseAll(Seeds, EndpointOptions.DEFAULT_SILO_PORT, "Kv:Clustering:Seeds");

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() => $"{nameof(ServeClusteringSettings)} {{ {nameof(Kind)} = {Kind}, {nameof(PrimaryPort)} = {PrimaryPort}, {nameof(Directory)} = {Directory} }}";
}

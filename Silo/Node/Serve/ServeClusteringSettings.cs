using Orleans.Configuration;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Serve;

/// <summary>
/// How nodes discover each other: on one machine (<c>Localhost</c>), through seed nodes, or in PostgreSQL (<c>AdoNet</c>).
/// </summary>
internal sealed record ServeClusteringSettings
{
    /// <summary>The discovery method. Default <c>Seeds</c> if seeds are set, else <c>Localhost</c>.</summary>
    public SiloClustering Kind { get; init; } = SiloClustering.Localhost;

    /// <summary>Seed nodes with their silo ports, as one text: <c>host[:port],...</c>. 1 to 64 seeds; default none.</summary>
    public string? Seeds { get; init; }

    /// <summary>Tells <c>Localhost</c> clusters apart. The same on all nodes of one. 1 to 65535; default 11111.</summary>
    public int PrimaryPort { get; init; } = 11_111;

    /// <summary>Where <c>Localhost</c> nodes list their addresses. Default chosen by user, cluster id and primary port.</summary>
    public string? Directory { get; init; }

    /// <summary>The Npgsql connection string that <c>AdoNet</c> requires. A secret.</summary>
    public string? ConnectionString { get; init; }

    /// <exception cref="ArgumentException"><see cref="Seeds"/> is not of its form.</exception>
    public IReadOnlyList<Seed> ReadSeeds() => Seed.ParseAll(Seeds, EndpointOptions.DEFAULT_SILO_PORT, "Kv:Clustering:Seeds");

    /// <summary>The settings without the connection string.</summary>
    public override string ToString() => $"{nameof(ServeClusteringSettings)} {{ {nameof(Kind)} = {Kind}, {nameof(PrimaryPort)} = {PrimaryPort}, {nameof(Directory)} = {Directory} }}";
}

/// <summary>How silos find each other.</summary>
internal enum SiloClustering
{
    /// <summary>On one machine: the seeds are the nodes that have listed themselves in a directory.</summary>
    Localhost,

    /// <summary>Through tables in PostgreSQL.</summary>
    AdoNet,

    /// <summary>Through seed nodes.</summary>
    Seeds,
}

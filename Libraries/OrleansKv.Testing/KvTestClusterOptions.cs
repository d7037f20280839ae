using OrleansKv.Hosting;

namespace OrleansKv.Testing;

/// <summary>What a test cluster is like.</summary>
public sealed record KvTestClusterOptions
{
    /// <summary>How many nodes there are, named <c>node-1</c>, <c>node-2</c> and so on: 1 to 16, 3 by default.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>
    /// Whether each node keeps its data on disk, as in production, in a folder that goes with the cluster. False by default: in memory,
    /// which outlives a node that is killed as a disk does.
    /// </summary>
    public bool OnDisk { get; init; }

    /// <summary>
    /// Whether each node has the HTTP API at a free port of this machine: see <see cref="KvTestCluster.Urls"/>. False by default.
    /// </summary>
    public bool Http { get; init; }

    /// <summary>Changes the nodes' settings: <c>node => node with { ... }</c>. Null by default: they have the defaults.</summary>
    public Func<KvNodeOptions, KvNodeOptions>? ConfigureNodes { get; init; }

    /// <summary>
    /// Configures the silo of each node further, by the node's name: for grains and storage of your own. Null by default.
    /// </summary>
    public Action<string, ISiloBuilder>? ConfigureSilo { get; init; }

    /// <summary>Says where the nodes log, from warnings on unless it says otherwise. Null by default: nowhere.</summary>
    public Action<ILoggingBuilder>? ConfigureLogging { get; init; }

    /// <summary>Checks every setting against its bounds.</summary>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public void Validate()
    {
        if (Nodes is < 1 or > 16)
            throw new ArgumentException($"KvTestClusterOptions.{nameof(Nodes)} is {Nodes}; it must be 1 to 16.", nameof(Nodes));
    }
}

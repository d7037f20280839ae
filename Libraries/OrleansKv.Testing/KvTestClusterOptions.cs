using OrleansKv.Hosting;

namespace OrleansKv.Testing;

/// <summary>Settings of a test cluster.</summary>
public sealed record KvTestClusterOptions
{
    /// <summary>The number of nodes, named <c>node-1</c>, <c>node-2</c> and so on. 1 to 16; default 3.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Whether nodes keep data in a temporary folder. Data in memory also survives a killed node. Default false.</summary>
    public bool OnDisk { get; init; }

    /// <summary>Whether each node serves the HTTP API on a free port: see <see cref="KvTestCluster.Urls"/>. Default false.</summary>
    public bool Http { get; init; }

    /// <summary>Whether each node serves Redis clients: see <see cref="KvTestCluster.RedisEndpoints"/>. Default false.</summary>
    public bool Redis { get; init; }

    /// <summary>Changes the nodes' settings: <c>node => node with { ... }</c>.</summary>
    public Func<KvNodeOptions, KvNodeOptions>? ConfigureNodes { get; init; }

    /// <summary>Configures each node's silo, by the node's name, for your own grains and storage.</summary>
    public Action<string, ISiloBuilder>? ConfigureSilo { get; init; }

    /// <summary>Configures where nodes log. The level is warning unless you change it.</summary>
    public Action<ILoggingBuilder>? ConfigureLogging { get; init; }

    /// <summary>Checks every setting against its bounds.</summary>
    /// <exception cref="ArgumentException">A setting is out of its bounds; the message names it, its value and the bounds.</exception>
    public void Validate()
    {
        if (Nodes is < 1 or > 16)
            throw new ArgumentException($"KvTestClusterOptions.{nameof(Nodes)} is {Nodes}; it must be 1 to 16.", nameof(Nodes));
    }
}

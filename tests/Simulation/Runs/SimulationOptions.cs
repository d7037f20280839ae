namespace OrleansKv.Simulation.Runs;

/// <summary>What a run is asked for; the seed decides the rest.</summary>
internal sealed record SimulationOptions
{
    public required ulong Seed { get; init; }

    /// <summary>The kinds of faults that may happen; null for all of them.</summary>
    public ImmutableSortedSet<string>? Faults { get; init; }

    /// <summary>True for a run whose seed may choose all faults but changes of the ring; the rest of it is as with them.</summary>
    public bool FixedRing { get; init; }

    /// <summary>True if a wrong clock is added to the faults that the seed chooses.</summary>
    public bool WrongClock { get; init; }

    /// <summary>True if all clients use linearizable buckets, and false if none does. Null: the seed may add some that do.</summary>
    public bool? Linearizable { get; init; }

    /// <summary>True if all clients run transactions. No other run has any.</summary>
    public bool Transactions { get; init; }

    /// <summary>True if all buckets begin with a small N, which rises during the faults.</summary>
    public bool Raises { get; init; }

    /// <summary>True if all clients run transactions, while backups are taken.</summary>
    public bool Backups { get; init; }

    /// <summary>True if the buckets have partitions, and clients append, trim and read ranges.</summary>
    public bool Partitions { get; init; }

    /// <summary>True if the lists of transactions are Redis lists, which are stored in pages.</summary>
    public bool Collections { get; init; }

    /// <summary>Whether mirrors follow change feeds. Null: the seed decides, unless <see cref="Linearizable"/> is given.</summary>
    public bool? Changes { get; init; }

    /// <summary>Whether nodes and stores have the default settings. Null: the seed decides.</summary>
    public bool? Defaults { get; init; }

    /// <summary>The directed scenario that takes the place of random clients and faults; null for none.</summary>
    public string? Scenario { get; init; }

    /// <summary>True for a run of two linked clusters.</summary>
    public bool Replication { get; init; }

    /// <summary>Nodes, 3 to 9; null: the seed decides.</summary>
    public int? Nodes { get; init; }

    /// <summary>Clients; null: the seed decides.</summary>
    public int? Clients { get; init; }

    /// <summary>Operations that each client starts; null: the seed decides.</summary>
    public int? Operations { get; init; }

    /// <summary>Injections of each kind of fault at most; null: no limit.</summary>
    public int? Injections { get; init; }

    /// <summary>The bug that is planted, by name; null for none.</summary>
    public string? PlantedBug { get; init; }
}

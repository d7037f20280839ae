using OrleansKv.Simulation.Checks;

namespace OrleansKv.Simulation.Runs;

/// <summary>What a run came to.</summary>
internal sealed record SimulationResult
{
    public required SimulationOptions Options { get; init; }

    public required SimulationPlan Plan { get; init; }

    /// <summary>Empty when every promise was kept; the earliest first.</summary>
    public required ImmutableArray<Violation> Violations { get; init; }

    /// <summary>The hash of the whole trace.</summary>
    public required ulong TraceHash { get; init; }

    public required TimeSpan VirtualTime { get; init; }

    public required TimeSpan RealTime { get; init; }

    /// <summary>Pieces of work that ran.</summary>
    public required long Steps { get; init; }

    public required long Messages { get; init; }

    public required int Operations { get; init; }

    public required int Acknowledged { get; init; }

    /// <summary>The operations with a definite answer that were checked for linearizability.</summary>
    public int LinearizableCalls { get; init; }

    /// <summary>The writing transactions on several keys that were acknowledged before the faults ended.</summary>
    public int Commits { get; init; }

    /// <summary>The raises of N that began and ended during the faults.</summary>
    public int Raises { get; init; }

    /// <summary>The reads of partitions that were answered before the faults ended.</summary>
    public int Pages { get; init; }

    /// <summary>The appends that were acknowledged in that time.</summary>
    public int Appends { get; init; }

    /// <summary>The backups and increments that were complete before the faults ended.</summary>
    public int RestorePoints { get; init; }

    /// <summary>How often a sick node gave up its roles before the faults ended.</summary>
    public int Handovers { get; init; }

    /// <summary>How often one took them back in that time.</summary>
    public int Returns { get; init; }

    /// <summary>How often each kind of fault was injected.</summary>
    public required ImmutableSortedDictionary<string, int> Faults { get; init; }

    /// <summary>The checks that were made.</summary>
    public required int Checks { get; init; }
}

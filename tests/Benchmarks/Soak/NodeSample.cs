namespace OrleansKv.Benchmarks.Soak;

/// <summary>What a node uses at one moment. Sizes are in MiB.</summary>
/// <param name="Heap">The heap after the last full garbage collection.</param>
/// <param name="Resident">The process's resident set.</param>
/// <param name="Disk">All files of the store, with the unused part of the newest segment.</param>
/// <param name="Records">The newest record of each key, dead keys too, without the feed's journal. Compaction cannot free these.</param>
/// <param name="Journal">The feed's journal.</param>
/// <param name="Handles">Open files and sockets, and threads.</param>
internal sealed record NodeSample(double Heap, double Resident, double Disk, double Records, double Journal, int Handles)
{
    public const double MiB = 1 << 20;

    /// <summary>The native memory of the index, up to its limit.</summary>
    public double IndexCache { get; init; }

    /// <summary>A figure of each node, for one cell of a table.</summary>
    public static string Cell(IEnumerable<NodeSample> nodes, Func<NodeSample, double> figure, int decimals = 0) =>
        string.Join(' ', nodes.Select(node => figure(node).ToString($"F{decimals}", provider: null).PadLeft(3 + decimals)));
}

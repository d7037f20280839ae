namespace OrleansKv.Simulation.World;

/// <summary>A node's heap, which only faults fill: a run must not depend on the simulator's own memory.</summary>
internal sealed class SimulatedHeap : IHeap
{
    public const long UsualLimit = 256 << 20;

    private double _collectedShare;

    /// <summary>The share of the limit that is in use. <see cref="LiveBytes"/> shows it after the next collection.</summary>
    public double UsedShare { get; set; }

    public long LimitBytes { get; set; } = UsualLimit;

    public long LiveBytes => (long)(LimitBytes * _collectedShare);

    public long SurvivedBytes => (long)(LimitBytes * Math.Max(UsedShare, _collectedShare));

    public void Collect() => _collectedShare = UsedShare;
}

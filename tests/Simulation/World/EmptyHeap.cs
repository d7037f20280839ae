using OrleansKv.Replicas;

namespace OrleansKv.Simulation.World;

/// <summary>A run must not depend on the simulator's own memory.</summary>
internal sealed class EmptyHeap : IHeap
{
    public long LimitBytes => 1L << 40;

    public long LiveBytes => 0;

    public long SurvivedBytes => 0;

    public void Collect()
    {
        // A node asks for this after it has reaped many keys. There is nothing to collect.
    }
}

using OrleansKv.Coordination.Health;

namespace OrleansKv.Simulation.World;

/// <summary>Simulated code takes no time.</summary>
internal sealed class NoProcessorTime : IProcessorTime
{
    public TimeSpan Used => TimeSpan.Zero;

    public TimeSpan Compiling => TimeSpan.Zero;
}

namespace OrleansKv.Simulation.Engine;

/// <summary>What a cluster runs on. The defaults are the real thing: thread pool, system clock, a network that never fails.</summary>
public sealed record SimulatedClusterOptions
{
    /// <summary>Where the cluster's own work runs, and that of silos whose services have no executor.</summary>
    public IExecutor Executor { get; init; } = new ThreadPoolExecutor();

    /// <summary>The network between silos; null, the default, delivers everything at once.</summary>
    public INetwork? Network { get; init; }

    /// <summary>The cluster's own clock. Each silo takes its own from its services.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;
}

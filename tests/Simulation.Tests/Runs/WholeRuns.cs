namespace OrleansKv.Simulation.Tests.Runs;

/// <summary>Tests that run whole simulations on all processors go one after the other.</summary>
[CollectionDefinition(nameof(WholeRuns))]
public sealed class WholeRuns : ICollectionFixture<FixedSeeds>
{
    /// <summary>For a simulator in a process of its own. It has the lowest priority, so it may wait for all other tests.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromHours(2);
}

using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Runs;

namespace OrleansKv.Simulation.Tests.Runs;

public sealed class ReplicationRunTests
{
    public static IEnumerable<object[]> Bugs => ReplicationRun.Finds.Select(static each => new object[] { each.Bug, each.Check });

    [Fact]
    [Trait("Part", "long")]
    public async Task Two_linked_clusters_keep_their_promises_and_a_seed_repeats_its_run()
    {
        var (first, again, other) = (await RunAsync(1), await RunAsync(1), await RunAsync(2));
        Assert.Empty(first.Violations.Concat(other.Violations));
        Assert.True(first.Acknowledged > 20);
        Assert.Equal(first.TraceHash, again.TraceHash);
    }

    /// <summary>In this seed a node restarts on a damaged disk, and gets a client's write before its peers tell it of the copy.</summary>
    [Fact]
    [Trait("Part", "slow")]
    public async Task A_node_that_has_forgotten_a_read_only_copy_takes_no_write_to_it() => Assert.Empty((await RunAsync(673)).Violations);

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(Bugs))]
    public async Task A_planted_bug_is_found_by_a_seed_that_passes_without_it(string bug, string check)
    {
        for (var seed = 1UL; seed <= 60; seed++)
        {
            if (!(await RunAsync(seed, bug)).Violations.Any(violation => violation.Check == check)) continue;
            Assert.Empty((await RunAsync(seed)).Violations);
            return;
        }

        Assert.Fail($"No seed found {bug}.");
    }

    private static Task<SimulationResult> RunAsync(ulong seed, string? bug = null) =>
        WorldThread.Start(() => SimulationRun.Execute(new SimulationOptions { Seed = seed, Replication = true, PlantedBug = bug }));
}

using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Sickness;

namespace OrleansKv.Simulation.Tests.Scenarios;

[Trait("Part", "long")]
public sealed class SicknessTests
{
    public static TheoryData<string> Names => [.. SicknessScenarios.All.Select(static scenario => scenario.Name)];

    [Fact]
    public Task A_node_with_a_hung_disk_costs_no_more_than_a_dead_one() => AssertPassesAsync("hung-disk", seed: 1);

    [Fact]
    public Task A_drained_node_costs_no_more_than_a_dead_one() => AssertPassesAsync("drained-node", seed: 1);

    [Fact]
    public Task Nobody_is_called_sick_when_all_disks_are_slow() => AssertPassesAsync("all-disks-slow", seed: 1);

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(Names))]
    public async Task A_scenario_passes_on_every_shape_of_cluster_and_finds_its_planted_bugs(string name)
    {
        for (var seed = 1UL; seed <= SicknessScenarios.Shapes; seed++) await AssertPassesAsync(name, seed);
        foreach (var bug in SicknessScenarios.All.Single(scenario => scenario.Name == name).Finds)
        {
            var planted = await RunAsync(new SimulationOptions { Seed = 1, Scenario = name, PlantedBug = bug });
            Assert.True(planted.Violations.Any(each => each.Check == name), $"Seed 1 does not find {bug}.");
        }
    }

    private static async Task AssertPassesAsync(string name, ulong seed)
    {
        var result = await RunAsync(new SimulationOptions { Seed = seed, Scenario = name });
        Assert.True(result.Violations.IsEmpty, $"Seed {seed}: {string.Join('\n', result.Violations)}");
    }

    private static Task<SimulationResult> RunAsync(SimulationOptions options) => WorldThread.Start(() => SimulationRun.Execute(options));
}

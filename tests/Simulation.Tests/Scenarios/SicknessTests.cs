using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Sickness;

namespace OrleansKv.Simulation.Tests.Scenarios;

public sealed class SicknessTests
{
    public static TheoryData<string> Names => [.. SicknessScenarios.All.Select(static scenario => scenario.Name)];

    [Theory]
    [InlineData("hung-disk", 1)]
    [InlineData("stuttering-node", 1)]
    public Task A_sick_node_costs_no_more_than_a_dead_one(string name, ulong seed) => AssertPassesAsync(name, seed);

    [Theory]
    [InlineData("all-disks-slow", 1)]
    [InlineData("one-pause", 4)]
    public Task Nobody_is_called_sick_for_a_trouble_that_is_shared_or_short(string name, ulong seed) => AssertPassesAsync(name, seed);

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

using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Scenarios;

namespace OrleansKv.Simulation.Tests.Scenarios;

public sealed class DirectedScenarioTests
{
    /// <summary>Some bugs need a race, which a seed may miss.</summary>
    private const ulong MaxSeeds = 5;

    public static TheoryData<string> Names =>
        [.. DirectedScenario.All.Where(static scenario => scenario.Length is null).Select(static scenario => scenario.Name)];

    [Fact]
    [Trait("Part", "slow")]
    public Task Thirty_days_leave_only_the_live_data() => A_scenario_passes_and_finds_its_planted_bugs("thirty-days");

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_scenario_passes_and_finds_its_planted_bugs(string name)
    {
        var hidden = DirectedScenario.Named(name)!.Finds;
        for (var seed = 1UL; seed == 1 || (seed <= MaxSeeds && !hidden.IsEmpty); seed++)
        {
            var options = new SimulationOptions { Seed = seed, Scenario = name };
            var clean = await WorldThread.Start(() => SimulationRun.Execute(options));
            Assert.True(clean.Violations.IsEmpty, $"Seed {seed}: {string.Join('\n', clean.Violations)}");
            foreach (var bug in hidden)
            {
                var planted = await WorldThread.Start(() => SimulationRun.Execute(options with { PlantedBug = bug }));
                // A mutation that merely breaks the cluster shows nothing about the checks.
                if (planted.Violations.Any(static each => each.Check is not ("liveness" or "no-exception" or "documented-failures")))
                    hidden = hidden.Remove(bug);
            }
        }
        Assert.Empty(hidden);
    }
}

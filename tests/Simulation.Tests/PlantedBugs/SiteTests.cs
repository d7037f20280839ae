using System.Runtime.CompilerServices;
using OrleansKv.Simulation.Replication;
using OrleansKv.Simulation.Scenarios;

namespace OrleansKv.PlantedBugs;

/// <summary>The places in the grains where bugs are planted.</summary>
public sealed class SiteTests
{
    [Fact]
    public void Every_bug_has_a_place_and_a_hunt()
    {
        var mutations = File.ReadAllText(MutationsPath());
        var constants = typeof(PlantedBug).GetFields().Where(field => field.IsLiteral).ToDictionary(field => (string)field.GetRawConstantValue()!, field => field.Name);
        var directed = DirectedScenario.All.SelectMany(scenario => scenario.Finds).Concat(ReplicationRun.Finds.Select(each => each.Bug));
        Assert.Equal(PlantedBug.Names.Order(), HuntedBug.All.Select(bug => bug.Name).Union(directed).Order());
        Assert.All(constants.Values, constant => Assert.Contains($"{nameof(PlantedBug)}.{constant}", mutations, StringComparison.Ordinal));
    }

    private static string MutationsPath([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "../../Simulation/PlantedBugs/Mutations.txt");
}

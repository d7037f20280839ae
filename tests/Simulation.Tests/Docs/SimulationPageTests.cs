using System.Text.RegularExpressions;
using OrleansKv.Simulation.Checks;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.Workloads;

namespace OrleansKv.Simulation.Tests.Docs;

/// <summary>tests/Simulation/README.md names all that the simulator has.</summary>
public sealed class SimulationPageTests
{
    private static readonly string Page = File.ReadAllText(Path.Combine(RepositoryRoot(), "tests/Simulation/README.md"));

    [Fact]
    public void Every_fault_is_in_the_page() => AssertNamed(FaultCatalog.All.Select(static fault => fault.Name));

    [Fact]
    public void Every_check_is_in_the_page() => AssertNamed(CheckCatalog.All.Select(static check => check.Name));

    [Fact]
    public void Every_check_that_is_switched_off_is_in_the_page() => AssertNamed(SwitchedOff.Reasons.Keys);

    [Fact]
    public void Every_workload_is_in_the_page() => AssertNamed(WorkloadCatalog.All.Select(static workload => workload.Name));

    [Fact]
    public void Every_scenario_is_in_the_page() => AssertNamed(DirectedScenario.All.Select(static scenario => scenario.Name));

    [Fact]
    public void Every_exemption_quotes_the_guarantees()
    {
        var guarantees = File.ReadAllText(Path.Combine(RepositoryRoot(), "docs/develop/guarantees.md"))
            + File.ReadAllText(Path.Combine(RepositoryRoot(), "docs/reference/failure-cases.md"));
        var text = Regex.Replace(guarantees, @"\]\([^)]*\)|\[|\*\*", "");
        text = Regex.Replace(text, @"\s+", " ");
        var manual = File.ReadAllText(Path.Combine(RepositoryRoot(), "docs/internals/simulation.md"));
        var section = manual.Split("\n### Exemptions\n")[1].Split("\n#")[0];
        var rows = section.Split('\n').Where(static line => line.StartsWith('|')).Skip(2).ToList();

        Assert.NotEmpty(rows);
        Assert.All(rows, row =>
        {
            var quotes = Regex.Matches(row.Split('|')[^2], "\"([^\"]+)\"");
            Assert.NotEmpty(quotes);
            Assert.All(quotes, quote => Assert.Contains(quote.Groups[1].Value, text, StringComparison.Ordinal));
        });
    }

    /// <summary>As the first cell of a row of a table: where it is explained.</summary>
    private static void AssertNamed(IEnumerable<string> names)
    {
        var missing = names.Where(static name => !Page.Contains($"\n| `{name}` |", StringComparison.Ordinal)).ToList();
        Assert.True(missing.Count == 0, $"tests/Simulation/README.md has no row for: {string.Join(", ", missing)}");
    }

    private static string RepositoryRoot()
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "OrleansKv.sln"))) directory = directory.Parent;
        return directory?.FullName ?? throw new InvalidOperationException("The repository was not found.");
    }
}

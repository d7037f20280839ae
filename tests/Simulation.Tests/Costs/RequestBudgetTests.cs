using System.Diagnostics;
using System.Globalization;
using System.Reflection;
using OrleansKv.Infra;
using OrleansKv.Simulation.Costs;
using OrleansKv.Simulation.Tests.Runs;

namespace OrleansKv.Simulation.Tests.Costs;

/// <summary>Holds <c>kv sim cost</c> to Budgets.txt. A gain must be written there too, or it would hide the next loss.</summary>
public sealed class RequestBudgetTests
{
    private const string Budgets = "tests/Simulation.Tests/Costs/Budgets.txt";
    private const string Rewrite = "KV_WRITE_BASELINE=1 dotnet test tests/Simulation.Tests -c Release --filter RequestBudgetTests";

    /// <summary>For other versions of .NET, and for unrelated changes that reorder the simulator's work.</summary>
    private const double Tolerance = 0.05;

    private static readonly Assembly Simulator = typeof(CostMeasurement).Assembly;

    /// <summary>A debug build allocates for each async call, so only its turns are compared.</summary>
    private static readonly bool IsDebug = Simulator.GetCustomAttribute<DebuggableAttribute>() is { IsJITOptimizerDisabled: true };

    [Fact]
    public async Task Each_kind_of_request_keeps_to_its_budget_of_allocated_bytes_and_grain_turns()
    {
        // In a process of its own, no other test shares the buffer pools.
        var table = await new ChildProgram("dotnet", Simulator.Location, "cost")
        {
            Timeout = WholeRuns.Patience,
            Environment =
            {
                // Optimized code allocates less, and tiered compilation would bring it in at a time that varies.
                ["DOTNET_TieredCompilation"] = "0",
                // The number of coordinators and the size of pools follow the processors.
                ["DOTNET_PROCESSOR_COUNT"] = "1",
                ["DOTNET_gcServer"] = "0",
                ["DOTNET_gcConcurrent"] = "0",
                ["DOTNET_GCgen0size"] = "0x10000000",
            },
        }.SucceedAsync();
        if (Environment.GetEnvironmentVariable("KV_WRITE_BASELINE") == "1" && !IsDebug)
            await File.WriteAllTextAsync(RepositoryFiles.PathOf(Budgets), table);

        var (measured, budgets) = (Parse(table), Parse(RepositoryFiles.Read(Budgets)));
        var misses = measured.Keys.Union(budgets.Keys)
            .Select(name => (Name: name, Now: measured.GetValueOrDefault(name), Budget: budgets.GetValueOrDefault(name)))
            .Where(static figure => Math.Abs(figure.Now - figure.Budget) > Tolerance * figure.Budget)
            .Select(static figure => $"{figure.Name}: {figure.Now}, but the budget is {figure.Budget}").ToList();
        Assert.True(misses.Count == 0, $"{string.Join('\n', misses)}\n\n{table}\nIf the change is intended, run: {Rewrite}");
    }

    private static Dictionary<string, double> Parse(string table)
    {
        var figures = new Dictionary<string, double>();
        foreach (var line in table.Trim().Split('\n').Skip(1))
        {
            var cells = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (!IsDebug) figures.Add($"{cells[0]}, {cells[1]} at once, bytes", double.Parse(cells[2], CultureInfo.InvariantCulture));
            figures.Add($"{cells[0]}, {cells[1]} at once, turns", double.Parse(cells[3], CultureInfo.InvariantCulture));
        }

        return figures;
    }
}

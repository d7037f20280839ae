using OrleansKv.PlantedBugs;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Runs;

namespace OrleansKv.Simulation.Tests.Runs;

/// <summary>The whole simulations among the core tests. They do not wait for the many runs of <see cref="FixedSeeds"/>.</summary>
public sealed class FewSeedsTests
{
    [Fact]
    public async Task Fixed_seeds_keep_every_promise_while_the_ring_changes()
    {
        var faults = System.Collections.Immutable.ImmutableSortedSet.Create(StringComparer.Ordinal, ChangedRing.FaultName, "delay");
        var results = (await FixedSeeds.RunAsync(first: 1, count: 6, Environment.ProcessorCount, faults)).Values;
        SeedTests.AssertKept(results);
        Assert.True(results.Sum(static result => result.Faults.GetValueOrDefault(ChangedRing.FaultName)) > 6);
    }

    [Fact]
    public async Task Transactions_commit_under_faults_and_a_run_is_the_same_each_time()
    {
        var options = new SimulationOptions { Seed = 1, Transactions = true, Faults = ["crash", "pause"], Injections = 2 };
        var result = await WorldThread.Start(() => SimulationRun.Execute(options));

        SeedTests.AssertKept([result]);
        Assert.NotEmpty(result.Faults);
        Assert.True(result.Commits > 10, $"{result.Commits} commits");
        Assert.Equal(result.TraceHash, (await WorldThread.Start(() => SimulationRun.Execute(options))).TraceHash);
    }

    [Fact]
    public async Task N_rises_under_faults_and_a_run_is_the_same_each_time()
    {
        var options = new SimulationOptions { Seed = 1, Raises = true, Nodes = 3, Faults = ["crash", "delay"], Injections = 1 };
        var result = await WorldThread.Start(() => SimulationRun.Execute(options));

        SeedTests.AssertKept([result]);
        Assert.NotEmpty(result.Faults);
        Assert.Equal(1, result.Raises);
        Assert.Equal(result.TraceHash, (await WorldThread.Start(() => SimulationRun.Execute(options))).TraceHash);
    }

    [Fact]
    public async Task Restore_points_are_of_one_moment_under_faults_and_a_run_is_the_same_each_time()
    {
        var options = new SimulationOptions { Seed = 1, Backups = true, Nodes = 3, Faults = ["crash", "delay"], Injections = 2 };
        var result = await WorldThread.Start(() => SimulationRun.Execute(options));

        SeedTests.AssertKept([result]);
        Assert.NotEmpty(result.Faults);
        Assert.True(result.RestorePoints > 2, $"{result.RestorePoints} points");
        Assert.Equal(result.TraceHash, (await WorldThread.Start(() => SimulationRun.Execute(options))).TraceHash);
    }

    [Fact]
    public async Task Lists_in_pages_are_serializable_under_faults_and_a_run_is_the_same_each_time()
    {
        var options = new SimulationOptions
        {
            Seed = 1,
            Transactions = true,
            Collections = true,
            Faults = ["crash", "cut-two-way"],
            Injections = 2,
        };
        var result = await WorldThread.Start(() => SimulationRun.Execute(options));

        SeedTests.AssertKept([result]);
        Assert.NotEmpty(result.Faults);
        Assert.Equal(result.TraceHash, (await WorldThread.Start(() => SimulationRun.Execute(options))).TraceHash);
    }

    [Fact]
    public async Task Partitions_are_read_and_appended_to_under_faults_and_a_run_is_the_same_each_time()
    {
        var options = new SimulationOptions { Seed = 1, Partitions = true, Faults = ["crash", "cut-two-way"], Injections = 2 };
        var result = await WorldThread.Start(() => SimulationRun.Execute(options));

        SeedTests.AssertKept([result]);
        Assert.NotEmpty(result.Faults);
        Assert.True(result is { Pages: > 30, Appends: > 10 }, $"{result.Pages} pages, {result.Appends} appends");
        Assert.Equal(result.TraceHash, (await WorldThread.Start(() => SimulationRun.Execute(options))).TraceHash);
    }

    [Theory]
    [Trait("Part", "slow")]
    [InlineData(PlantedBug.ReadTakesNoLock)]
    [InlineData(PlantedBug.ReadPassesIntent)]
    [InlineData(PlantedBug.AbortNotFinal)]
    public async Task Random_transactions_find_a_planted_bug_too(string bug)
    {
        for (var options = new SimulationOptions { Seed = 1, Transactions = true }; ; options = options with { Seed = options.Seed + 1 })
        {
            Assert.InRange(options.Seed, 1UL, 100UL);
            var planted = await WorldThread.Start(() => SimulationRun.Execute(options with { PlantedBug = bug }));
            if (planted.Violations.All(static each => each.Check != "strictly-serializable")) continue;
            SeedTests.AssertKept([await WorldThread.Start(() => SimulationRun.Execute(options))]);
            return;
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_run_with_only_linearizable_clients_passes_and_is_the_same_each_time(ulong seed)
    {
        var options = new SimulationOptions { Seed = seed, Linearizable = true };
        var result = await WorldThread.Start(() => SimulationRun.Execute(options));

        SeedTests.AssertKept([result]);
        Assert.True(result.LinearizableCalls > 50, $"{result.LinearizableCalls} answers");
        Assert.Equal(result.TraceHash, (await WorldThread.Start(() => SimulationRun.Execute(options))).TraceHash);
    }
}

using System.Collections.Concurrent;
using OrleansKv.Simulation.Checks;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using Xunit.Abstractions;

namespace OrleansKv.PlantedBugs;

/// <summary>The simulator finds every mistake that is planted, in few seeds, and nothing in the same seed without it.</summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private static readonly ConcurrentDictionary<(ulong Seed, bool, bool, bool, bool, bool, bool, string?), SimulationResult> Clean = new();

    public static TheoryData<string> CommonBugs => [.. HuntedBug.All.Where(static bug => !bug.IsRare).Select(static bug => bug.Name)];

    public static TheoryData<string> RareBugs => [.. HuntedBug.All.Where(static bug => bug.IsRare).Select(static bug => bug.Name)];

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(CommonBugs))]
    public void A_planted_bug_is_found_and_found_again_by_its_seed(string name) => Hunt(name);

    [Theory]
    [Trait("Part", "slow")]
    [MemberData(nameof(RareBugs))]
    public void A_planted_bug_that_few_seeds_meet_is_found_and_found_again_by_its_seed(string name) => Hunt(name);

    private void Hunt(string name)
    {
        var bug = HuntedBug.Of(name);
        var last = HuntedBug.FirstSeed + (ulong)bug.MaxSeeds - 1;
        for (var seed = HuntedBug.FirstSeed; seed <= last; seed++)
        {
            var found = Run(seed, name, bug);
            if (found.Violations.IsEmpty) continue;

            AssertCleanPasses(seed, bug);
            // Another check may notice the bug in an earlier seed. One of its own must still find it.
            if (!found.Violations.Any(violation => bug.Checks.Contains(violation.Check))) continue;

            output.WriteLine($"{name}: found by the {seed - HuntedBug.FirstSeed + 1}. seed: {Describe(found.Violations[0])}");
            var again = Run(seed, name, bug);
            Assert.Equal(found.TraceHash, again.TraceHash);
            Assert.Equal(found.VirtualTime, again.VirtualTime);
            Assert.Equal((found.Violations[0].Check, found.Violations[0].At), (again.Violations[0].Check, again.Violations[0].At));
            return;
        }
        Assert.Fail($"{name}: seeds {HuntedBug.FirstSeed} to {last} did not find it by {string.Join(" or ", bug.Checks)}.");
    }

    [Fact]
    public void A_bug_that_does_not_exist_is_refused() =>
        Assert.Throws<ArgumentException>(() => Run(HuntedBug.FirstSeed, "no-such-bug"));

    private static void AssertCleanPasses(ulong seed, HuntedBug bug)
    {
        var faults = bug.Faults is { } kinds ? string.Join(',', kinds) : null;
        var clean = Clean.GetOrAdd(
            (seed, bug.RingChanges, bug.Changes, bug.Raises, bug.Backups, bug.Partitions, bug.Collections, faults),
            static (run, bug) => Run(run.Seed, null, bug), bug);
        Assert.True(clean.Violations.IsEmpty, $"Seed {seed} fails without a planted bug: {string.Join("; ", clean.Violations.Take(3).Select(Describe))}");
    }

    private static SimulationResult Run(ulong seed, string? planted, HuntedBug? bug = null) =>
        WorldThread.Start(() => SimulationRun.Execute(new SimulationOptions
        {
            Seed = seed,
            PlantedBug = planted,
            FixedRing = bug is not { RingChanges: true },
            Faults = bug?.Faults,
            Linearizable = bug is { Collections: true } ? null : false,
            Transactions = bug is { Collections: true },
            Collections = bug is { Collections: true },
            Defaults = false,
            Changes = bug?.Changes,
            Raises = bug is { Raises: true },
            Backups = bug is { Backups: true },
            Partitions = bug is { Partitions: true },
        })).GetAwaiter().GetResult();

    private static string Describe(Violation violation) => $"{violation.Check} at {Instants.Format(violation.At)}: {violation.Detail}";
}

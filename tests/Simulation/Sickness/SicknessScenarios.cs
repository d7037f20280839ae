using OrleansKv.Hosting;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Simulation.World.Disk;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Sickness;

/// <summary>One node is sick and must cost no more than a dead one, or there is trouble for which no node may be blamed.</summary>
internal static class SicknessScenarios
{
    /// <summary>So many seeds in a row have all shapes: three and five nodes, each without and with three zones.</summary>
    public const ulong Shapes = 4;

    private static readonly TimeSpan Throttled = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan Far = TimeSpan.FromMilliseconds(40);

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        Of("slow-writes", static ward => ward.TreatAsync(SlowWritesAsync, [Ailment.DiskWrites], servesWell: true, seconds: 120),
            PlantedBug.SickNodeMints),
        Of("hung-disk", static ward => ward.TreatAsync(HangAsync, [Ailment.DiskWrites, Ailment.DiskReads], servesWell: true)),
        Of("slow-reads", static ward => ward.TreatAsync(SlowReadsAsync, [Ailment.DiskReads], servesWell: true),
            PlantedBug.RelapseForgotten),
        Of("stuttering-node", static ward => ward.TreatAsync(StutterAsync, [Ailment.Stalls], servesWell: false)),
        Of("far-node", static ward => ward.TreatAsync(MoveAwayAsync, [Ailment.Far], servesWell: false)),
        Of("drained-node", static ward => ward.TreatAsync(DrainAsync, [Ailment.None], servesWell: true)),
        Of("all-disks-slow", static ward => ward.EndureAsync(SlowAllDisksAsync, 30), PlantedBug.DiskJudgedAlone),
        Of("all-links-slow", static ward => ward.EndureAsync(SlowAllLinksAsync, 30)),
        Of("all-nodes-busy", static ward => ward.EndureAsync(SaturateAsync, 30)),
        Of("one-hot-key", static ward => ward.EndureAsync(HeatAsync, 10)),
        Of("one-pause", static ward => ward.EndureAsync(PauseAsync, 2)),
        Of("one-slow-link", static ward => ward.EndureAsync(SlowOneLinkAsync, 30)),
    ];

    private static DirectedScenario Of(string name, Func<Ward, Task> run, params ImmutableArray<string> finds) =>
        new(name, stage => run(new Ward(stage)), finds) { Adjust = Shape, Length = TimeSpan.FromMinutes(10) };

    /// <summary>The default settings, on few key ranges.</summary>
    private static SimulationPlan Shape(SimulationPlan plan)
    {
        var shape = (plan.Seed - 1) % Shapes;
        var (nodes, zones) = (shape % 2 == 0 ? 3 : 5, shape < 2 ? 1 : 3);
        var options = new KvNodeOptions
        {
            Members = [.. Enumerable.Range(1, nodes).Select(i => new RingMember($"n{i}", 1, $"zone-{i % zones}"))],
            Ring = plan.NodeOptions.Ring with { KeyRanges = 16 },
            Merges = [new TokenMerge()],
        };
        return plan with { NodeOptions = options, Ring = new HashRing(options.Members, options.Ring) };
    }

    private static Task SlowWritesAsync(Ward ward, Task until) => DelayAsync([ward.Patient.Disk.Writes], Throttled, until);

    private static Task HangAsync(Ward ward, Task until) => DelayAsync(ward.Patient.Disk.Lanes, Timeout.InfiniteTimeSpan, until);

    private static Task SlowReadsAsync(Ward ward, Task until) => DelayAsync([ward.Patient.Disk.Reads], Throttled, until);

    /// <summary>Writes queue up, and some miss the replicas' time-out. No other replica would do better.</summary>
    private static Task SlowAllDisksAsync(Ward ward, Task until)
    {
        ward.Clients.IsStrict = false;
        return DelayAsync([.. ward.World.Nodes.Select(static node => node.Disk.Writes)], Throttled, until);
    }

    private static Task MoveAwayAsync(Ward ward, Task until) => DelayAsync(
        LinkSelection.Between(ward.World.Network, [ward.Patient.Name], [.. ward.Others.Select(static node => node.Name)]), until);

    private static Task SlowAllLinksAsync(Ward ward, Task until) =>
        DelayAsync(LinkSelection.Among(ward.World.Network, [.. ward.World.Nodes.Select(static node => node.Name)]), until);

    private static Task SlowOneLinkAsync(Ward ward, Task until) =>
        DelayAsync(LinkSelection.Between(ward.World.Network, [ward.Patient.Name], [ward.Stage.B.Name]), until);

    private static async Task StutterAsync(Ward ward, Task until)
    {
        while (!until.IsCompleted)
            await Stutter.OnceAsync(ward.World, ward.Patient, TimeSpan.FromMilliseconds(400), TimeSpan.FromMilliseconds(100));
        await until;
    }

    /// <summary>Work takes no virtual time, so each node waits for its processor as a saturated one does: often, and at random.</summary>
    private static Task SaturateAsync(Ward ward, Task until) => Task.WhenAll(ward.World.Nodes.Select(async node =>
    {
        var (random, mean) = (Randomness.Stream(ward.World.Plan.Seed, $"load {node.Name}"), TimeSpan.FromMilliseconds(10));
        while (!until.IsCompleted) await Stutter.OnceAsync(ward.World, node, random.Exponential(3 * mean), random.Exponential(mean));
    }));

    private static async Task HeatAsync(Ward ward, Task until)
    {
        var (key, writes) = (ward.Clients.KeyAt(ward.Patient), new List<Task>());
        for (; !until.IsCompleted; await ward.Stage.PassAsync(0.002)) writes.Add(ward.Clients.WriteHotAsync(key));
        await Task.WhenAll(writes);
    }

    private static async Task PauseAsync(Ward ward, Task until)
    {
        ward.Clients.IsStrict = false;
        ward.Patient.Process!.Pause();
        await until;
        ward.Patient.Process.Resume();
    }

    private static async Task DrainAsync(Ward ward, Task until)
    {
        await SetAsync(isDrained: true);
        await until;
        await SetAsync(isDrained: false);

        async Task SetAsync(bool isDrained)
        {
            var outcome = await Drain.SetAsync(ward.Stage.B, ward.Patient.Name, isDrained);
            ward.Stage.Expect(outcome == DrainOutcome.Done, $"the {(isDrained ? "drain" : "undo")} ended with '{outcome}'");
        }
    }

    private static async Task DelayAsync(IReadOnlyList<DiskLane> lanes, TimeSpan delay, Task until)
    {
        foreach (var lane in lanes) lane.Delay = delay;
        await until;
        foreach (var lane in lanes) lane.Heal();
    }

    private static async Task DelayAsync(LinkSelection selection, Task until)
    {
        foreach (var link in selection.Links) link.ExtraDelay = Far;
        await until;
        foreach (var link in selection.Links) link.ExtraDelay = TimeSpan.Zero;
    }
}

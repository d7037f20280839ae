using OrleansKv.Coordination.Quorums;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.World;
using OrleansKv.Simulation.World.Disk;
using OrleansKv.Topology.Membership;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>B returns from a snapshot, which its store cannot tell from a restart.</summary>
internal static class SnapshotScenarios
{
    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("snapshot", ForgottenVoteAsync, PlantedBug.MarkStandsStill, PlantedBug.MarksNotStored),
        new("snapshot-late-peer", LatePeerAsync, PlantedBug.CallBeforeComparing, PlantedBug.LaterRunPasses),
        new("snapshot-dots", DotsAsync, PlantedBug.EpochKeptAfterSnapshot),
    ];

    /// <summary>A and B choose a value, and B forgets it. C has restarted, and knows only of one write after the snapshot.</summary>
    private static async Task ForgottenVoteAsync(Stage stage)
    {
        var snapshot = await WriteAfterSnapshotAsync(stage);
        stage.C.Kill();
        await stage.DoAsync(stage.A, Put("chosen"));
        stage.Isolate(stage.A);
        Revert(stage, snapshot);
        await Task.WhenAll(stage.B.EnsureRunningAsync(), stage.C.EnsureRunningAsync());
        for (var i = 0; i < 4; i++)
        {
            await stage.TryAsync(i % 2 == 0 ? stage.B : stage.C, Read);
            await stage.PassAsync(2);
        }

        await ExpectVoteAsync(stage);
    }

    /// <summary>B restarts and writes on before it meets anybody. Even its first answer to C must not count.</summary>
    private static async Task LatePeerAsync(Stage stage)
    {
        var snapshot = await WriteAfterSnapshotAsync(stage);
        stage.Isolate(stage.B);
        Revert(stage, snapshot);
        for (var i = 0; i < 20; i++)
        {
            if (i == 2) await stage.B.StopAsync();
            await MintAsync(stage);
        }

        stage.Isolate(stage.A);
        while (!Equals(AddressAt(stage.B), AddressAt(stage.C))) await stage.PassAsync(0.0001);
        stage.Expect(!await CountsAsync(stage, stage.C), "the old store counted for a peer that knew better");
        await stage.PassAsync(2);
        stage.B.Kill();
        await stage.B.EnsureRunningAsync();
        stage.Expect(!await CountsAsync(stage, stage.B), "the old store counted after a restart");
        await ExpectVoteAsync(stage);

        SiloAddress? AddressAt(SimulatedNode node) => node.Service<ActiveNodes>().AddressOf(stage.B.Name);
    }

    /// <summary>Two starts from one closed store would go on with the same counters.</summary>
    private static async Task DotsAsync(Stage stage)
    {
        await stage.B.StopAsync();
        var snapshot = stage.B.Disk.TakeSnapshot();
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(1);
        stage.Isolate(stage.B);
        await stage.PassAsync(8);
        await MintAsync(stage);
        Revert(stage, snapshot);
        await MintAsync(stage);
        await ExpectVoteAsync(stage);
    }

    private static async Task<DiskSnapshot> WriteAfterSnapshotAsync(Stage stage)
    {
        await stage.DoAsync(stage.A, Put("first"));
        await stage.PassAsync(3);
        var snapshot = stage.B.Disk.TakeSnapshot();
        await stage.DoAsync(stage.A, Put("second"));
        return snapshot;
    }

    private static void Revert(Stage stage, DiskSnapshot snapshot)
    {
        stage.B.Kill();
        stage.B.Disk.Revert(snapshot);
        stage.World.History.Add(new InjectedFault(stage.World.Now, new Snapshot().Name, stage.B.Name, "goes back"));
    }

    private static async Task MintAsync(Stage stage)
    {
        await stage.B.EnsureRunningAsync();
        await stage.PassAsync(1);
        var request = new PutRequest(new("plain", "key"), [1], null, null, null, null, null) { W = 1 };
        var result = await stage.B.Process!.Run(() => stage.B.Coordinator.PutAsync(request, default).AsTask());
        stage.Expect(result.Error is null, $"a plain write failed: {result.Error}");
    }

    private static Task<bool> CountsAsync(Stage stage, SimulatedNode caller) => caller.Process!.Run(async () =>
    {
        var replica = caller.Service<IGrainFactory>().Replica<IKeyRangeGrain>(stage.Range, stage.B.Name);
        return (await replica.ReadAsync(Key, stage.World.Ring.VersionOf(stage.Range))).CompleteUpTo >= 3;
    });

    /// <summary>Once it is refilled, B must vote again.</summary>
    private static async Task ExpectVoteAsync(Stage stage)
    {
        stage.Isolate();
        await stage.PassAsync(30);
        stage.Isolate(stage.A);
        await stage.DoAsync(stage.C, Read);
    }
}

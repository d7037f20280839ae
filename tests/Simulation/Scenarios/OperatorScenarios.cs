using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;
using OrleansKv.Topology.Ring;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>An operator's slips, and the recovery from a lost majority.</summary>
internal static class OperatorScenarios
{
    private static readonly ObjectKey[] Keys = [.. Enumerable.Range(0, 8).Select(static i => Key with { Key = $"k{i}" })];

    public static ImmutableArray<DirectedScenario> All { get; } =
    [
        new("namesake", NamesakeAsync, PlantedBug.StrangerAccepted),
        new("all-settings-slip", AllSlipAsync, PlantedBug.ChangedSettingAccepted),
        new("new-disk-slips", NewDiskSlipsAsync, PlantedBug.SettingsNotCompared),
        new("lost-majority", LostMajorityAsync, PlantedBug.RecoveryFencesNobody) { Nodes = 5 },
        new("dead-and-wiped", DeadAndWipedAsync) { Nodes = 4 },
    ];

    private static async Task NamesakeAsync(Stage stage)
    {
        await DoAllAsync(stage, stage.A, Put("production"));
        await stage.B.GiveWayToAsync((await Stranger.FoundAsync(stage.World)).Node(stage.B.Name));
        await stage.PassAsync(20);
        await DoAllAsync(stage, stage.A, Read);
        await stage.B.EnsureRunningAsync();
        await DoAllAsync(stage, stage.B, Read);
    }

    private static async Task AllSlipAsync(Stage stage)
    {
        await DoAllAsync(stage, stage.A, Put("kept"));
        foreach (var slip in WrongSetting.Slips)
        {
            await Task.WhenAll(stage.World.Nodes.Select(node => node.TryRestartAsync(slip)));
            await stage.PassAsync(3);
            await Task.WhenAll(Keys.Select(key => stage.Sender.SendAsync(stage.A, new(key, Read))));
            await Task.WhenAll(stage.World.Nodes.Select(static node => node.TryRestartAsync(static options => options)));
            await DoAllAsync(stage, stage.A, Read);
        }
    }

    private static async Task NewDiskSlipsAsync(Stage stage)
    {
        await DoAllAsync(stage, stage.A, Put("kept"));
        stage.Wipe(stage.B);
        foreach (var slip in WrongSetting.Slips)
        {
            var isUp = await stage.B.TryRestartAsync(slip);
            await stage.PassAsync(5);
            stage.Expect(isUp && !stage.B.Service<NodeCatalog>().Known.IsCompleted, "a node with other settings has joined");
            if (stage.Violations.Count > 0) return;
        }

        stage.Expect(await stage.B.TryRestartAsync(static options => options), "the right settings were refused");
        await DoAllAsync(stage, stage.B, Read);
    }

    /// <summary>The majority is only cut off, and goes on changing the catalog and the ring.</summary>
    private static async Task LostMajorityAsync(Stage stage)
    {
        await DoAllAsync(stage, stage.A, Put("kept"));
        await stage.PassAsync(1);
        stage.Isolate(stage.A, stage.B);
        await stage.PassAsync(10);
        for (var weight = 2; weight < 22; weight++)
        {
            var properties = stage.World.NodeOptions.Coordination.DefaultBucket with { Ttl = TimeSpan.FromHours(weight) };
            await stage.Sender.AskAsync(stage.C, () => stage.C.Coordinator.PutBucketAsync("later", properties, default).AsTask());
            await stage.Sender.AskAsync(stage.C, () => stage.C.Plans.StageAsync([new(RingChangeKind.Weight, "n1", weight)]).AsTask());
        }

        stage.Expect((await RecoverAsync(stage.C)).Refusal is not null, "a majority may recover");
        stage.Expect((await RecoverAsync(stage.A, stage.C.Name)).Refusal is not null, "nodes were given up that nobody named");
        var dead = await RecoverFromAsync(stage, [.. stage.World.Nodes.Except([stage.A, stage.B])]);
        stage.Isolate();
        await stage.PassAsync(20);
        stage.Expect(dead.All(static node => node.Service<CurrentRing>().Snapshot.IsRemoved(node.Name)), "a node is not fenced");
        stage.Expect(stage.A.Service<NodeCatalog>().Find("later") is null, "the survivors took the others' catalog");
        if (stage.Violations.Count == 0) await DoAllAsync(stage, stage.B, Read);
    }

    private static async Task DeadAndWipedAsync(Stage stage)
    {
        await DoAllAsync(stage, stage.A, Put("kept"));
        await stage.PassAsync(1);
        stage.C.Kill();
        stage.Wipe(stage.B);
        await stage.B.EnsureRunningAsync();
        await RecoverFromAsync(stage, [stage.C]);
        await DoAllAsync(stage, stage.B, Read);
        stage.Expect(await stage.Sender.CreateAsync(stage.B, "after", 3), "the catalog cannot change");
    }

    private static async Task<SimulatedNode[]> RecoverFromAsync(Stage stage, SimulatedNode[] dead)
    {
        var reply = await RecoverAsync(stage.A, [.. dead.Select(static node => node.Name)]);
        stage.Expect(reply.View?.Plan is not null, $"the recovery was refused: {reply.Refusal}");
        await stage.UntilAsync(() => !stage.A.Service<CurrentRing>().Snapshot.IsMoving);
        await DoAllAsync(stage, stage.A, Read);
        await DoAllAsync(stage, stage.A, Put("recovered"));
        return dead;
    }

    private static Task<RecoveryReply> RecoverAsync(SimulatedNode node, params ImmutableArray<string> dead) =>
        node.Process!.Run(() => node.Plans.AsReference<IRecoveryGrain>().RecoverAsync(dead).AsTask());

    private static Task DoAllAsync(Stage stage, SimulatedNode node, KeyCall call) =>
        Task.WhenAll(Keys.Select(key => stage.Sender.InsistAsync(node, key, call)));
}

using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;
using OrleansKv.Topology.Ring;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Keys that are reaped too early.</summary>
internal static class ReapScenarios
{
    /// <summary>The replica that reaps has a clock by which the value has long expired.</summary>
    public static async Task FastReaperAsync(Stage stage)
    {
        await PutAsync(stage, "lease", seconds: 60);
        stage.A.Clock.Offset = TimeSpan.FromHours(1);
        await stage.PassAsync(10);
        stage.A.Clock.Offset = TimeSpan.Zero;
        stage.Expect((await stage.DoAsync(stage.B, Read)).Value == "lease", "a value was reaped before its time");
        await stage.UntilAsync(() => !Holds(stage, stage.A));
    }

    public static async Task DeletedKeyAsync(Stage stage)
    {
        await stage.DoAsync(stage.A, Put("old"));
        await stage.DoAsync(stage.A, new KeyCall(CallKind.Delete));
        await stage.PassAsync(stage.World.Plan.NodeOptions.Reaping.Grace.TotalSeconds - 1);
        stage.Expect(stage.World.Nodes.All(node => Holds(stage, node)), "a deleted key was reaped within its grace");
        await stage.UntilAsync(() => !Holds(stage, stage.A));
    }

    /// <summary>A new replica copies a value, and misses the one that replaces it and expires (scylladb#20788 has this shape).</summary>
    public static async Task StalledMoveAsync(Stage stage)
    {
        await stage.DoAsync(stage.A, Put("old"));
        var added = stage.World.Nodes[^1];
        await stage.CommitAsync(new RingChange(RingChangeKind.Replace, stage.C.Name, By: added.Name));
        while (!Holds(stage, added)) await stage.PassAsync(0.001);
        stage.Isolate(added);
        await PutAsync(stage, "short", seconds: 1);
        await stage.PassAsync(30);
        stage.Isolate();
        await stage.UntilAsync(() => !stage.World.Ring.State.IsChanging());
        stage.Expect((await stage.DoAsync(added, Read)).Value is null, "a replaced value came back");
    }

    /// <summary>An exchange copies an expired value back to a replica that has just removed it. Then all clocks go back.</summary>
    public static async Task CopiedBackAsync(Stage stage)
    {
        await stage.PauseRepairAsync();
        await PutAsync(stage, "lease", seconds: 1);
        while (Holds(stage, stage.B)) await stage.PassAsync(0.0001);
        var (version, source, target) = (stage.World.Ring.VersionOf(stage.Range), ExchangeOf(stage.A), ExchangeOf(stage.B));
        var root = await stage.B.Process!.Run(() => target.GetRootAsync(new ExchangeScope(version, 3)).AsTask());
        var fetched = await stage.A.Process!.Run(() => source.FetchAsync([KeyHash.Of(Key)], 1 << 20).AsTask());
        await stage.PassAsync(0.5);
        await stage.DoAsync(stage.A, Read);
        var copies = fetched.Versions.Select(
            held => new MergeCommand(Key, held.Set, ConflictPolicy.LastWriteWins, version) { RepairTicket = root.RepairTicket });
        await stage.B.Process.Run(() => target.RepairAsync([.. copies]).AsTask());
        stage.A.Kill();
        foreach (var node in stage.World.Nodes) node.Clock.Offset = TimeSpan.FromMinutes(-1);
        await stage.DoAsync(stage.B, Read);

        IReplicaExchangeGrain ExchangeOf(SimulatedNode node) => node.Replica(stage.Range).AsReference<IReplicaExchangeGrain>();
    }

    private static async Task PutAsync(Stage stage, string value, int seconds)
    {
        for (var attempts = 0; attempts < 10; attempts++)
        {
            var put = new RegisterCall(Key, Put($"{value}{new string('!', attempts)}")) { Ttl = TimeSpan.FromSeconds(seconds) };
            var isDone = (await stage.Sender.SendAsync(stage.A, put)).Revision is not null;
            await stage.PassAsync(0.1);
            if (isDone) return;
        }
        stage.Expect(false, "a write failed");
    }

    private static bool Holds(Stage stage, SimulatedNode node) =>
        stage.World.History.Stored.LastOrDefault(stored => stored.Key == Key && stored.Node == node.Name) is { Set.IsNothing: false };
}

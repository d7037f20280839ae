using OrleansKv.Backup;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Storage.Log;
using OrleansKv.Tool.Drill.Linearizability;
using OrleansKv.Topology.Ring;
using static OrleansKv.Simulation.Scenarios.Stage;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>Records that are copied or removed outside consensus: by moves, repair, restore and reaping.</summary>
internal static class CopyScenarios
{
    public static async Task BusyMoveAsync(Stage stage)
    {
        var moving = ReplaceAllAsync(stage);
        while (!moving.IsCompleted)
        {
            await stage.TryAsync(stage.World.Node(stage.World.Ring.LayoutOf(stage.Range).ReadList[0]), Increment);
            await stage.PassAsync(0.02);
        }
        await moving;
        await stage.DoAsync(stage.World.Nodes[^1], Read);
    }

    /// <summary>Only promises and floors still know of a revision that is ahead of all clocks.</summary>
    public static async Task IdleMoveAsync(Stage stage)
    {
        stage.A.Clock.Offset = TimeSpan.FromHours(1);
        await stage.DoAsync(stage.A, Put("before"));
        stage.A.Clock.Offset = TimeSpan.Zero;
        await stage.ReapAsync();
        await ReplaceAllAsync(stage);
        await stage.DoAsync(stage.World.Nodes[^1], Put("after"));
    }

    public static async Task StaleReplicaAsync(Stage stage)
    {
        for (var i = 0; i < 4; i++)
        {
            await stage.DoAsync(stage.A, Increment);
            stage.Isolate(stage.C);
            await stage.DoAsync(stage.A, Increment);
            stage.Isolate();
            await stage.PassAsync(8);
        }
        await stage.DoAsync(stage.A, Read);
    }

    public static async Task OldBackupAsync(Stage stage)
    {
        var (buffer, length) = RecordCodec.Set(stage.Range, Key, await WriteRecordAsync(stage), maxBytes: 1 << 20);
        RecordFormat.Place(buffer, storeId: 0, position: 0, allBeforeIsDurable: false);
        await stage.DoAsync(stage.A, Put("new"));
        var restore = stage.B.Service<IGrainFactory>().GetGrain<IRestoreGrain>(0);
        var error = await stage.B.Process!.Run(() => restore.RestoreAsync(new BackupRecords([.. buffer[..length]])).AsTask());
        stage.Expect(error is null, $"the restore failed: {error}");
        await stage.DoAsync(stage.A, Read);
    }

    /// <summary>Simulated links keep their order, and a real one that reconnects may not. So the messages are delivered by hand.</summary>
    public static async Task LateMessagesAsync(Stage stage)
    {
        var (record, node, version) = (await WriteRecordAsync(stage), stage.B, stage.World.Ring.VersionOf(stage.Range));
        var replica = node.Replica(stage.Range).AsReference<IReplicaExchangeGrain>();
        var root = await node.Process!.Run(() => replica.GetRootAsync(new ExchangeScope(version, 3)).AsTask());
        var repair = new MergeCommand(Key, record, ConflictPolicy.LastWriteWins, version) { RepairTicket = root.RepairTicket };
        var accept = new ConsensusRequest(ConsensusStep.Accept, stage.Range, version, 3, Key, RegisterRecords.BallotOf(record))
        {
            Proposal = RegisterRecords.ProposalOf(record),
        };
        await stage.ReapAsync();
        await node.Process.Run(() => node.Service<ConsensusCalls>().CallAsync(node.Name, accept, TimeSpan.FromSeconds(1)));
        await node.Process.Run(() => replica.RepairAsync([repair]).AsTask());
        stage.A.Kill();
        await stage.DoAsync(node, Read);
    }

    /// <summary>The grace of tombstones is shorter here than the time for which answers are promised.</summary>
    public static async Task RepeatAfterGraceAsync(Stage stage)
    {
        var put = new RegisterCall(Key, Put("once")) { IdempotencyKey = "id" };
        await stage.Sender.SendAsync(stage.A, put);
        await stage.DoAsync(stage.A, new KeyCall(CallKind.Delete));
        await stage.PassAsync(15);
        await stage.Sender.SendAsync(stage.A, put);
        foreach (var node in stage.World.Nodes) node.Clock.Offset = stage.World.Plan.NodeOptions.DataTypes.Remember;
        await stage.ReapAsync();
    }

    private static async Task<VersionSet> WriteRecordAsync(Stage stage)
    {
        await stage.DoAsync(stage.A, Put("old"));
        return stage.World.History.Stored.Last(static stored => stored.Key == Key).Set;
    }

    /// <summary>Afterwards the old and the new replicas have no node in common.</summary>
    public static async Task ReplaceAllAsync(Stage stage)
    {
        var plan = stage.World.Plan;
        var changes = plan.Ring.Members.Zip(plan.Spares, static (old, by) => new RingChange(RingChangeKind.Replace, old.Node, By: by.Node));
        await stage.CommitAsync([.. changes]);
        await stage.UntilAsync(() => !stage.World.Ring.State.IsChanging());
    }
}

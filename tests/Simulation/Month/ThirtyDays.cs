using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.Scenarios;
using OrleansKv.Simulation.Workloads;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Month;

/// <summary>
/// A month of a cluster with the default intervals and grace. Its idle timers would take too long to simulate. So it runs for a part of
/// each day, and all its processes are suspended for the rest, while their clocks go on.
/// </summary>
internal sealed class ThirtyDays
{
    private const int Days = 30, AwayFrom = 10, BackOn = 14, WipedOn = 16, JoinOn = 19, LeaveOn = 22;

    /// <summary>The days that are compared. Both spans have four nodes and the same live data.</summary>
    private const int EarlyFrom = 4, LateFrom = 25, ComparedDays = 6;

    private static readonly TimeSpan GossipTime = TimeSpan.FromSeconds(20);

    private readonly Stage _stage;
    private readonly SimulatedWorld _world;
    private readonly MonthClients _clients;
    private readonly MonthStores _stores;

    private ThirtyDays(Stage stage)
    {
        (_stage, _world, _clients) = (stage, stage.World, new MonthClients(stage));
        _stores = new MonthStores(stage, _clients);
    }

    public static DirectedScenario Scenario { get; } = new("thirty-days", static stage => new ThirtyDays(stage).RunAsync())
    {
        Nodes = 4,
        Spares = 1,
        Length = TimeSpan.FromDays(Days + 1),
        // Segments are as small as the data, or compaction would never run.
        Adjust = static plan => plan with
        {
            NodeOptions = new() { Members = plan.NodeOptions.Members, Ring = plan.NodeOptions.Ring, Merges = [new TokenMerge()] },
            Store = new() { SegmentBytes = 16 << 10, SnapshotAfterBytes = 16 << 10 },
        },
    };

    private async Task RunAsync()
    {
        await _clients.CreateAsync();
        await _world.Node("n5").StopAsync();
        for (var day = 1; day <= Days && _stage.Violations.Count == 0; day++) await LiveAsync(day);
        if (_stage.Violations.Count == 0) _stores.ExpectFlat(EarlyFrom, LateFrom, ComparedDays);
    }

    private async Task LiveAsync(int day)
    {
        // The grace of yesterday's deletes ends just after this first check. The reaping has had time to take them too early.
        await SuspendUntilAsync(TimeSpan.FromDays(day));
        var woken = _world.Now;
        await _world.DelayAsync(MonthStores.ReapTime);
        await _stores.CheckAsync(day is > AwayFrom and <= BackOn ? null : woken);
        await _clients.FollowAsync();

        await DisturbAsync(day);
        await _world.DelayAsync(GossipTime);
        var (began, working) = (_world.Now, Task.WhenAll(_clients.WorkAsync(day), _clients.ChurnAsync(day)));
        if (day == JoinOn) await ChangeRingAsync(RingChangeKind.Join, "n5");
        if (day == LeaveOn) await ChangeRingAsync(RingChangeKind.Leave, "n4");
        TimeSpan? calmSince = day is >= AwayFrom and < BackOn ? null : _world.Now;
        await _stage.PassAsync(10);
        await _clients.FollowAsync();
        await working;
        if (day == LeaveOn) await _world.Node("n4").StopAsync();

        while (_world.Now < began + _world.Plan.NodeOptions.DataTypes.Remember + MonthStores.ReapTime + GossipTime)
        {
            await _stage.PassAsync(60);
            await _stores.CheckAsync(calmSince);
            if (_stage.Violations.Count > 0) return;
        }
        await _stores.MeasureAsync(day);
        await _clients.FollowAsync();
        await _clients.ReadAsync(since: day is BackOn or Days ? TimeSpan.Zero : woken - TimeSpan.FromDays(1));
    }

    /// <summary>n1 never restarts, so that it shows what leaks.</summary>
    private async Task DisturbAsync(int day)
    {
        switch (day)
        {
            case AwayFrom:
                _world.Node("n2").Kill(isHostGone: true);
                break;
            case BackOn or JoinOn:
                await _world.Node(day == BackOn ? "n2" : "n5").StartAsync();
                break;
            case WipedOn:
                _world.Node("n3").Kill();
                _world.Node("n3").Wipe();
                _world.History.Add(new InjectedFault(_world.Now, "wiped-disk", "n3", "n3"));
                await _world.Node("n3").StartAsync();
                break;
            case < AwayFrom or > BackOn when day % 3 == 0:
                var node = _world.Node(day % 2 == 0 ? "n2" : "n3");
                if (day % 2 == 0) await node.StopAsync();
                else node.Kill();
                await node.StartAsync();
                break;
        }
    }

    private async Task ChangeRingAsync(RingChangeKind kind, string name)
    {
        var (node, deadline) = (_world.Node("n1"), _world.Now + TimeSpan.FromMinutes(5));
        var answer = await node.Process!.Run(async () =>
            await node.Plans.StageAsync([new RingChange(kind, name)]) is var staged && staged.Refusal is null
                ? await node.Plans.CommitAsync(staged.Plans[0].Plan.Id)
                : staged);
        if (answer.Refusal is { } refusal) throw new SimulationStalledException($"The ring change was refused: {refusal}");
        while (_world.Ring.State.IsChanging() || _world.Ring.Contains(name) != (kind == RingChangeKind.Join))
        {
            if (_world.Now > deadline) throw new SimulationStalledException("The ring change does not end.");
            await _stage.PassAsync(1);
        }
    }

    private async Task SuspendUntilAsync(TimeSpan morning)
    {
        var processes = _world.Nodes.Where(static node => node.IsUp).Select(static node => node.Process!).ToList();
        processes.ForEach(static process => process.Pause());
        await _world.DelayAsync(morning - _world.Now);
        processes.ForEach(static process => process.Resume());
    }
}

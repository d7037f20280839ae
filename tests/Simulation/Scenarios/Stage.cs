using OrleansKv.Simulation.Checks;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Histories;
using OrleansKv.Simulation.Linearizable;
using OrleansKv.Simulation.World;
using OrleansKv.Tool.Drill.Linearizability;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Scenarios;

/// <summary>The steps of directed scenarios, around one key. A, B and C are its first home replicas at the start.</summary>
internal sealed class Stage(SimulatedWorld world, DirectedScenario scenario)
{
    public static readonly ObjectKey Key = new("lin", "key");

    public SimulatedWorld World => world;

    public RegisterSender Sender { get; } = new(world);

    public List<Violation> Violations { get; } = [];

    public int Range => KeySpace.RangeOf(Key.Bucket, Key.Key, world.Ring.KeyRanges);

    public SimulatedNode A => Home(0);

    public SimulatedNode B => Home(1);

    public SimulatedNode C => Home(2);

    public static KeyCall Read { get; } = new(CallKind.Read);

    public static KeyCall Increment { get; } = new(CallKind.Increment);

    public static KeyCall Put(string value) => new(CallKind.Put) { Value = value };

    public async Task RunAsync()
    {
        world.Network.Jitter = TimeSpan.FromMilliseconds(0.5);
        await PassAsync(2);
        Expect(await Sender.CreateAsync(A, Key.Bucket, scenario.Nodes), "the bucket was not created");
        await scenario.RunAsync(this);
    }

    public void Expect(bool holds, string otherwise)
    {
        if (holds) return;
        Violations.Add(new Violation(scenario.Name, world.Now, otherwise));
        world.Trace.Add(world.Now, "unexpected", scenario.Name, otherwise);
    }

    public Task PassAsync(double seconds) => world.DelayAsync(TimeSpan.FromSeconds(seconds));

    public async Task UntilAsync(Func<bool> holds)
    {
        while (!holds()) await PassAsync(0.1);
    }

    /// <summary>Makes one attempt, which may fail.</summary>
    public Task<KeyCall> TryAsync(SimulatedNode node, KeyCall request) => Sender.SendAsync(node, new RegisterCall(Key, request));

    /// <summary>Gets an answer, and lets the slowest replica catch up.</summary>
    public async Task<KeyCall> DoAsync(SimulatedNode node, KeyCall request)
    {
        var answer = await Sender.InsistAsync(node, Key, request);
        await PassAsync(0.1);
        return answer;
    }

    /// <summary>Mends all links, and then cuts these nodes off from the others.</summary>
    public void Isolate(params SimulatedNode[] nodes)
    {
        world.Network.Heal();
        foreach (var inside in nodes)
            foreach (var outside in world.Nodes.Except(nodes)) Cut(inside, outside);
    }

    public void Cut(SimulatedNode one, SimulatedNode other)
    {
        world.Network.Link(one.Name, other.Name).Cut();
        world.Network.Link(other.Name, one.Name).Cut();
    }

    /// <summary>Kills a node and empties its disk. The checks learn of the loss.</summary>
    public void Wipe(SimulatedNode node)
    {
        node.Kill();
        node.Wipe();
        world.History.Add(new InjectedFault(world.Now, new WipedDisk().Name, node.Name, "forgets all"));
    }

    public async Task CommitAsync(params RingChange[] changes)
    {
        var reply = await A.Process!.Run(() => A.Plans.StageAsync([.. changes]).AsTask());
        if (reply.Refusal is null) reply = await A.Process.Run(() => A.Plans.CommitAsync(reply.Plans[0].Plan.Id).AsTask());
        Expect(reply.Refusal is null, $"the plan was refused: {reply.Refusal}");
    }

    /// <summary>So that only consensus moves records.</summary>
    public Task PauseRepairAsync() => Task.WhenAll(world.Nodes.Select(static node =>
        node.Process!.Run(() => node.Service<IGrainFactory>().GetGrain<IAntiEntropyGrain>(node.Name).SetPausedAsync(true).AsTask())));

    /// <summary>Deletes the key, and waits until all replicas have forgotten it.</summary>
    public async Task ReapAsync()
    {
        await DoAsync(A, new KeyCall(CallKind.Delete));
        await UntilAsync(() => world.History.Stored.Where(static stored => stored.Key == Key).GroupBy(static stored => stored.Node)
            .All(static writes => writes.Last() is { Set.IsNothing: true, Completed: not null }));
    }

    private SimulatedNode Home(int place) => world.Node(world.Plan.HomesOf(Key, scenario.Nodes).ElementAt(place));
}

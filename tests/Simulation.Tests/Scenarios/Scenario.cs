using System.Collections.Immutable;
using OrleansKv.Changes;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Hosting;
using OrleansKv.Membership;
using OrleansKv.Reaping;
using OrleansKv.Replicas;
using OrleansKv.Ring;
using OrleansKv.Services.Replication;
using OrleansKv.Simulation.Costs;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Storage.Log;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Simulation.Tests.Scenarios;

/// <summary>A simulated cluster with the default settings, which a test takes through faults step by step, in virtual time.</summary>
internal sealed class Scenario(SimulatedWorld world)
{
    public static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.Siblings, Consistency.Eventual);

    public ImmutableArray<SimulatedNode> Nodes => world.Nodes;

    /// <summary>Starts the nodes n0, n1 and so on, dealt out to the zones in turn and followed by the spares, and runs a test.</summary>
    public static Task RunAsync(
        int nodes, Action<Scenario> test, int zones = 1, int spares = 0, TimeSpan? removeAfter = null, DataTypeOptions? limits = null,
        ChangesOptions? changes = null, LogStoreOptions? store = null, bool hasOwnClocks = false,
        Func<TimeProvider, ILinkTransport>? links = null, HealthOptions? health = null, int keyRanges = 32,
        ReapingOptions? reaping = null) =>
        WorldThread.Start(() =>
        {
            RingMember[] all = [.. Enumerable.Range(0, nodes + spares).Select(i => new RingMember($"n{i}", 1, $"zone-{i % zones}"))];
            var options = new KvNodeOptions
            {
                Members = [.. all[..nodes]],
                Ring = new RingParameters { KeyRanges = keyRanges },
                Handoff = new() { RemoveAfter = removeAfter },
                DataTypes = limits ?? new(),
                Changes = changes ?? new(),
                Health = health ?? new(),
                Reaping = reaping ?? new(),
            };
            // No hint may outlive the grace of a tombstone.
            if (options.Reaping.Grace <= options.Handoff.MaxAge)
                options = options with { Handoff = options.Handoff with { MaxAge = options.Reaping.Grace / 2 } };
            var plan = SimulationPlan.Create(new SimulationOptions { Seed = 1, Faults = [], Defaults = false }) with
            {
                NodeOptions = options,
                Ring = new HashRing(options.Members, options.Ring),
                Spares = [.. all[nodes..]],
                Store = store ?? new(),
                HasOwnClocks = hasOwnClocks,
                ValueBytesPerSecond = null,
            };
            var scenario = new Scenario(new SimulatedWorld(plan, null) { Links = links });
            scenario.Run(() => Task.WhenAll(scenario.Nodes.Select(static node => node.StartAsync())));
            scenario.Pass(2);
            test(scenario);
            return true;
        });

    public static PutRequest Put(string bucket, int key) => new(new ObjectKey(bucket, $"k{key}"), [1], null, null, null, null, null);

    public Backups.SimulatedBackup NewBackup(bool isRepository, SimulatedNode? door = null) =>
        new(world, new Random(1), isRepository, TimeSpan.FromSeconds(20)) { Door = door };

    public NetworkLink Link(int from, int to) => world.Network.Link(Nodes[from].Name, Nodes[to].Name);

    /// <summary>Both directions of all links between some nodes and the others.</summary>
    public List<NetworkLink> LinksAround(Func<int, bool> isInside) =>
    [
        .. from source in Enumerable.Range(0, Nodes.Length)
           from target in Enumerable.Range(0, Nodes.Length)
           where isInside(source) != isInside(target)
           select Link(source, target),
    ];

    /// <summary>A key's range, and its preference list as numbers of nodes.</summary>
    public (int Range, int[] Nodes) Place(string bucket, int key)
    {
        var ring = Nodes[1].Service<CurrentRing>().Snapshot;
        var range = KeySpace.RangeOf(bucket, $"k{key}", ring.KeyRanges);
        return (range, [.. ring.LayoutOf(range).PreferenceList.Select(node => Nodes.IndexOf(world.Node(node)))]);
    }

    /// <summary>The messages between nodes during some steps, of the calls that have one of the words in their names.</summary>
    public long CountMessages(Action steps, params string[] words)
    {
        using var meter = new MessageMeter(world.Cluster);
        steps();
        return meter.ByCall.Where(call => words.Any(call.Key.Contains)).Sum(static call => call.Value);
    }

    /// <summary>Writes k0 of a bucket with N = 1 to a fallback, and leaves only the two links between that and the home cut.</summary>
    public NetworkLink[] StrandAt(int fallback, string bucket)
    {
        var (home, links) = (Place(bucket, 0).Nodes[0], LinksAround(node => node == fallback));
        links.ForEach(static link => link.Cut());
        Pass(20);
        Write(fallback, Put(bucket, 0));
        NetworkLink[] last = [Link(home, fallback), Link(fallback, home)];
        foreach (var link in links.Except(last)) link.Mend();
        Pass(20);
        Assert.Equal((false, true), (Holds(home, bucket, 0), Holds(fallback, bucket, 0)));
        return last;
    }

    public bool Holds(int at, string bucket, int key)
    {
        var (range, ring) = (Place(bucket, key).Range, Nodes[at].Service<CurrentRing>().Snapshot);
        return At(at, node => node.Replica(range).ReadAsync((bucket, $"k{key}"), ring.VersionOf(range))).Set is not null;
    }

    public Task DelayAsync(TimeSpan time) => world.DelayAsync(time);

    public void Pass(int seconds) => Pass(TimeSpan.FromSeconds(seconds));

    public void Pass(TimeSpan time) => Run(() => world.DelayAsync(time));

    public void Run(Func<Task> run)
    {
        var task = world.Outside.Run(run);
        Assert.True(world.Loop.RunUntil(() => task.IsCompleted, world.Now + TimeSpan.FromHours(1)));
        task.GetAwaiter().GetResult();
    }

    /// <summary>Makes a call in a node's process, which must be answered within so many milliseconds.</summary>
    public T At<T>(int node, Func<SimulatedNode, ValueTask<T>> call, int within = int.MaxValue)
    {
        var (answer, started) = (default(Task<T>), world.Now);
        Run(() => answer = Nodes[node].Process!.Run(() => call(Nodes[node]).AsTask()));
        Assert.InRange((world.Now - started).TotalMilliseconds, 0, within);
        return answer!.GetAwaiter().GetResult();
    }

    public void MakeBucket(string name, BucketProperties properties, int within = int.MaxValue) =>
        Assert.Null(At(0, node => node.Coordinator.PutBucketAsync(name, properties, default), within).Error);

    public PutResult Write(int at, PutRequest request, int within = int.MaxValue)
    {
        var result = At(at, node => node.Coordinator.PutAsync(request, default), within);
        Assert.Null(result.Error);
        return result;
    }
}

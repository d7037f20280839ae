using System.Diagnostics;
using OrleansKv.Replication;
using OrleansKv.Simulation.Faults;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Replication;

/// <summary>Two linked clusters with the same node names on one event loop. Each has its own faults, and both take writes.</summary>
internal sealed class ReplicationRun
{
    private const int Checks = 9;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly SimulatedWorld _east;
    private readonly SimulatedWorld _west;
    private readonly WideArea _network;
    private readonly RegionClients _clients;
    private readonly Random _random;
    private readonly bool _isClone;
    private string _phase = "the clusters start";

    private ReplicationRun(SimulationOptions options, Action<string>? sink)
    {
        _random = Randomness.Stream(options.Seed, "regions");
        _isClone = _random.Chance(0.2);
        var (eastNodes, westNodes) = _random.Pick([(3, 4), (4, 3), (3, 5), (5, 3), (3, 6)]);
        var east = PlanOf(options with { Nodes = options.Nodes ?? eastNodes }, null);
        _east = new SimulatedWorld(east, sink);
        _west = new SimulatedWorld(
            _isClone ? east with { Seed = ~east.Seed } : PlanOf(options with { Seed = ~east.Seed, Nodes = westNodes }, east), sink, _east);
        _network = new WideArea(_east, _west);
        _east.Links = _west.Links = _network.TransportFor;
        _clients = new RegionClients(_east, _west);
    }

    /// <summary>The bugs that these runs find, and by which check.</summary>
    public static ImmutableArray<(string Bug, string Check)> Finds { get; } =
    [
        (PlantedBug.ReapingIgnoresLinks, "no-resurrection"), (PlantedBug.FailedBatchSkipped, "caught-up-is-true"),
        (PlantedBug.DeletionsStayLocal, "no-resurrection"), (PlantedBug.CloneKeepsEpoch, "one-dot-one-value"),
        (PlantedBug.LateBatchWins, "copies-follow"), (PlantedBug.EchoChangesRecord, "links-go-quiet"),
        (PlantedBug.FailedBatchSkipped, "regions-converge"),
    ];

    private SimulatedWorld[] Regions => [_east, _west];

    private bool AllLive => Regions.All(static region => region.History.DeadNode is null);

    public static SimulationResult Execute(SimulationOptions options, Action<string>? sink)
    {
        var (started, run) = (Stopwatch.GetTimestamp(), new ReplicationRun(options, sink));
        var (world, clients) = (run._east, run._clients);
        try
        {
            var task = world.Outside.Run(run.RunAsync);
            if (world.Loop.RunUntil(() => task.IsCompleted, 5 * Patience)) task.GetAwaiter().GetResult();
            else clients.Fail("liveness", $"Not in time: {run._phase}.");
        }
        catch (Exception exception)
        {
            clients.Fail(exception is SimulationStalledException ? "liveness" : "no-exception", exception.ToString());
        }

        run.JudgeHistories();
        return new SimulationResult
        {
            Options = options,
            Plan = world.Plan,
            Violations = [.. clients.Violations],
            TraceHash = world.Trace.Hash,
            VirtualTime = world.Now,
            RealTime = Stopwatch.GetElapsedTime(started),
            Steps = world.Loop.Steps,
            Messages = run.Regions.Sum(static region => region.Network.Messages),
            Operations = clients.Operations,
            Acknowledged = clients.Acknowledged,
            Faults = run.Regions.SelectMany(static region => region.History.Faults).CountBy(static fault => fault.Kind)
                .ToImmutableSortedDictionary(StringComparer.Ordinal),
            Checks = Checks,
        };
    }

    private SimulationPlan PlanOf(SimulationOptions options, SimulationPlan? first)
    {
        var plan = SimulationPlan.Create(options with { Linearizable = false, Defaults = false });
        var (node, shared) = (plan.NodeOptions, first ?? plan);
        node = node with
        {
            Ring = node.Ring with { KeyRanges = first is null ? _random.Pick([8, 16]) : 24 - first.Ring.KeyRanges },
            Coordination = shared.NodeOptions.Coordination,
            DataTypes = shared.NodeOptions.DataTypes,
            Versioning = shared.NodeOptions.Versioning,
            Handoff = node.Handoff with { MaxAge = TimeSpan.FromSeconds(4), SweepInterval = TimeSpan.FromSeconds(10) },
            Reaping =
                node.Reaping with { Grace = TimeSpan.FromSeconds(15), ConfirmedFor = TimeSpan.FromSeconds(15), MaxKeysPerRange = 100 },
            Replication = new() { MaxBatchRecords = _random.Pick([4, 2_000]), SendTimeout = TimeSpan.FromSeconds(2) },
        };
        return plan with
        {
            NodeOptions = node,
            Ring = new HashRing(node.Members, node.Ring),
            Faults = shared.ForgetsSoon ? plan.Faults.Remove(ClockOffset.FaultName) : plan.Faults,
            SafetyTime = shared.SafetyTime,
            Clients = options.Clients ?? 2,
            ThinkTime = shared.SafetyTime / 80,
        };
    }

    private async Task RunAsync()
    {
        await StartAsync(_east);
        foreach (var (name, bucket) in RegionClients.Buckets)
            Require((await _east.AskAsync(_east.Nodes[0], (ICoordinatorGrain node) => node.PutBucketAsync(name, bucket, default)))!.Error);
        if (_isClone) await CloneAsync();
        await StartAsync(_west);
        for (var i = 0; i < 12; i++) await _clients.PutAsync(Regions[i % 2], (RegionClients.Plain, $"k{i / 2}"));
        ImmutableArray<string> all = [.. RegionClients.Buckets.Select(static bucket => bucket.Name)];
        await ManageAsync(_east, new(LinkAction.Add, "west") { Target = _network.TargetOf(_west), Buckets = all });
        await ManageAsync(
            _west, new(LinkAction.Add, "east") { Target = _network.TargetOf(_east), Buckets = all.Remove(RegionClients.Locks) });

        _phase = "clients, faults and ring changes end";
        await Task.WhenAll(Regions.Select(SufferAsync).Append(_network.DisturbAsync()));
        // Long enough to reap what the other side has not heard of.
        if (_network.Cut.Count > 0 && AllLive) await _east.DelayAsync(TimeSpan.FromSeconds(35));
        _network.Cut.Clear();

        _phase = "every key can be read";
        if (AllLive) await Task.WhenAll(CheckCaughtUpAsync(_east, _west), CheckCaughtUpAsync(_west, _east));
        if (!await AwaitAsync("links-go-quiet", FindTrafficAsync)) return;
        if (await AwaitAsync("regions-converge", FindDifferenceAsync) && AllLive && await AwaitAsync("tombstones-go", FindTombstoneAsync))
            await AwaitAsync("links-go-quiet", FindTrafficAsync);
        foreach (var region in Regions)
            foreach (var key in _clients.Keys.ToList()) _clients.Judge(key, await ReadAsync(region, key));
        await CheckPromotionAsync();
    }

    private static async Task StartAsync(SimulatedWorld region)
    {
        await Task.WhenAll(region.Nodes.Select(static node => node.StartAsync()));
        await region.DelayAsync(TimeSpan.FromSeconds(3));
    }

    private static void Require(RequestError? error)
    {
        if (error is not null) throw new SimulationStalledException(error.Detail);
    }

    /// <summary>Both clusters go on from the same cleanly closed disks.</summary>
    private async Task CloneAsync()
    {
        await _clients.PutAsync(_east, (RegionClients.Plain, "k0"));
        await Task.WhenAll(_east.Nodes.Select(static node => node.StopAsync()));
        foreach (var node in _east.Nodes) _west.Node(node.Name).Disk.Restore(node.Disk.Copy());
        await StartAsync(_east);
    }

    private static async Task<ReplicationView> ManageAsync(SimulatedWorld region, LinkRequest request)
    {
        var reply =
            await region.AskAsync(region.Nodes.First(static node => node.IsUp), (IReplicationGrain node) => node.ManageAsync(request));
        Require(reply!.Error);
        return reply.View!;
    }

    private async Task SufferAsync(SimulatedWorld region)
    {
        region.Start();
        var work = Task.WhenAll(FaultCatalog.All.Where(fault => region.Plan.Faults.Contains(fault.Name))
            .Select(fault => fault.RunAsync(new FaultContext(region, fault)))
            .Concat(Enumerable.Range(0, region.Plan.Clients).Select(_ => _clients.WorkAsync(region))));
        await region.DelayAsync(region.Plan.SafetyTime);
        region.Heal();
        await work;
        await region.RestoreAsync();
        await region.SettleRingAsync();
    }

    /// <summary>Looks until nothing is found. False if that takes too long.</summary>
    private async Task<bool> AwaitAsync(string check, Func<Task<string?>> find)
    {
        for (var end = _east.Now + Patience; await find() is { } found; await _east.DelayAsync(TimeSpan.FromSeconds(2)))
        {
            if (_east.Now < end) continue;
            _clients.Fail(check, found);
            return false;
        }

        return true;
    }

    private async Task CheckCaughtUpAsync(SimulatedWorld source, SimulatedWorld target)
    {
        var began = (await ManageAsync(source, new(LinkAction.List))).Now;
        if (!await AwaitAsync("liveness", () => FindBucketAsync(source, bucket => !(bucket.CompleteAt > began)))) return;
        foreach (var key in _clients.Keys.ToList())
            foreach (var lost in _clients.Missing(source, key, await ReadAsync(target, key)))
                _clients.Fail("caught-up-is-true", $"{_network.NameOf(target)} lacks {lost} of {key}");
    }

    private async Task<string?> FindBucketAsync(SimulatedWorld region, Func<LinkBucketView, bool> isWrong) =>
        (await ManageAsync(region, new(LinkAction.List))).Links.Single().Buckets.FirstOrDefault(isWrong) is { } found
            ? $"{_network.NameOf(region)}: {found}"
            : null;

    private async Task<string?> FindTrafficAsync()
    {
        foreach (var region in Regions)
            if (await FindBucketAsync(region, static each => each.State != LinkStates.Following || each.Rejected > 0) is { } busy)
                return busy;
        var (before, checks) = (_network.Batches, _network.Checks);
        await _east.DelayAsync(TimeSpan.FromSeconds(5));
        // Each bucket of each link may make its regular check, and one that the listing asked for.
        if (_network.Checks - checks > 2 * Regions.Length * RegionClients.Buckets.Length)
            return $"{_network.Checks - checks} checks in 5 s";
        return _network.Batches == before ? null : $"{_network.Batches - before} batches in 5 s";
    }

    private async Task<string?> FindDifferenceAsync()
    {
        foreach (var key in _clients.Keys)
        {
            var (east, west) = (Show(await ReadAsync(_east, key)), Show(await ReadAsync(_west, key)));
            if (east != west) return $"{key} is '{east}' in the east, and '{west}' in the west";
        }

        return null;

        static string Show(GetResult read) => $"{string.Join(" | ", read.Siblings.Select(RegionClients.TextOf))}{read.Revision:' at '0}";
    }

    private async Task<string?> FindTombstoneAsync()
    {
        foreach (var region in Regions)
        {
            foreach (var node in region.Nodes.Where(node => region.Ring.Contains(node.Name)))
                if (await node.Process!.Run(() => FindAsync(node, region.Ring.KeyRanges)) is { } found)
                    return $"{_network.NameOf(region)} {node.Name} keeps {found}";
        }

        return null;

        static async Task<object?> FindAsync(SimulatedNode node, int ranges)
        {
            if (node.Service<DeletionTable>().All is [var deletion, ..]) return deletion;
            for (var range = 0; range < ranges; range++)
            {
                foreach (var (key, digest) in await (await node.Service<INodeStore>().OpenRangeAsync(range, default)).ListAsync())
                    if (key.Bucket is RegionClients.Plain or RegionClients.Last && RecordDigest.MayEnd(digest)) return key;
            }

            return null;
        }
    }

    private async Task<GetResult> ReadAsync(SimulatedWorld region, ObjectKey key)
    {
        QuorumSize? r = region.History.DeadNode is null && key.Bucket != RegionClients.Locks ? RegionClients.All : null;
        while (true)
        {
            var read = await _clients.GetAsync(region, key, r);
            if (read is { Error: null }) return read;
            _phase = $"{key} can be read in the {_network.NameOf(region)}: {read?.Error?.Detail}";
            await region.DelayAsync(TimeSpan.FromSeconds(1));
        }
    }

    private async Task CheckPromotionAsync()
    {
        ObjectKey key = (RegionClients.Locks, "k0");
        var before = await ReadAsync(_west, key);
        await ManageAsync(_west, new(LinkAction.Promote, "west"));
        PutResult? written = null;
        await AwaitAsync("copies-follow", async () => (written = await _clients.PutAsync(_west, key))!.Error?.Detail);
        await AwaitAsync("liveness", async () => (await _clients.PutAsync(_east, key))!.Error?.Detail);
        await AwaitAsync(
            "copies-follow", () => FindBucketAsync(_east, each => each.Bucket == key.Bucket && each.State != LinkStates.Fenced));
        if (written!.Revision <= before.Revision || (await ReadAsync(_west, key)).Revision != written.Revision)
            _clients.Fail("copies-follow", $"the write after the promotion has revision {written.Revision}, which is too low or gone");
    }

    private void JudgeHistories()
    {
        foreach (var (_, text) in Regions.SelectMany(static region => region.History.Unexpected)) _clients.Fail("no-exception", text);
        var minted = Regions.SelectMany(static region => region.History.Minted).CountBy(static each => (each.Key, each.Version.Dot));
        foreach (var (dot, _) in minted.Where(static each => each.Value > 1)) _clients.Fail("one-dot-one-value", $"{dot} was minted twice");
    }
}

using System.Numerics;
using OrleansKv.Backup;
using OrleansKv.Hosting;
using OrleansKv.Listing;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;

namespace OrleansKv.Simulation.Costs;

/// <summary>
/// Counts the messages of a healthy cluster with the default settings. Keys, requests and key ranges are in proportion to the nodes, so
/// a figure that rises with the nodes is work that does not scale.
/// </summary>
internal sealed class MessageMeasurement(int nodes)
{
    private const int KeysPerNode = 32, RangesPerNode = 32, Zones = 3, TinyKeys = 10, RangesAtOnce = 4;
    private const string Plain = "plain", Agreed = "agreed", Ending = "ending", Tiny = "tiny";

    /// <summary>Two rounds each of reaping and anti-entropy.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromMinutes(2);
    private static readonly ImmutableArray<byte> Value = [.. new byte[100]];

    private readonly SimulatedWorld _world = CostMeasurement.NewWorld(new KvNodeOptions
    {
        Members = [.. Enumerable.Range(0, nodes).Select(static i => new RingMember($"n{i}", 1, $"zone-{i % Zones}"))],
        Ring = new RingParameters { KeyRanges = KeyRangesFor(nodes) },
    });

    private readonly Dictionary<(string Work, string Call), double> _figures = [];
    private HashSet<string> _background = [];

    private SimulatedNode Door => _world.Nodes[^1];

    public static int KeyRangesFor(int nodes) => (int)BitOperations.RoundUpToPowerOf2((uint)(RangesPerNode * nodes));

    public Dictionary<(string Work, string Call), double> Take()
    {
        foreach (var node in _world.Nodes) node.Disk.IsSteady = true;
        Run(FillAsync);
        const string Background = "background, per node and second";
        var quiet = Count(Background, nodes * Quiet.TotalSeconds, () => _world.DelayAsync(Quiet));
        _figures[(Background, "all, of the busiest node")] = quiet.BySender.Values.Max() / Quiet.TotalSeconds;
        _background = [.. quiet.ByCall.Keys];
        CountRequests("overwrite", static (node, key) => PutAsync(node, Plain, key));
        CountRequests("read", static (node, key) => GetAsync(node, Plain, key));
        CountRequests("write-linearizable", static (node, key) => PutAsync(node, Agreed, key));
        CountRequests("read-linearizable", static (node, key) => GetAsync(node, Agreed, key));
        Count($"listing of {TinyKeys} keys, per node", nodes, () => Door.Process!.Run(() => ListAsync(Tiny, TinyKeys)));
        Count("backup, per node", nodes, () => Door.Process!.Run(BackUpAsync));
        return _figures;
    }

    private static async Task PutAsync(SimulatedNode node, string bucket, int key) => RequestKind.Check(
        (await node.Service<OwnCoordinators>().PutAsync(new((bucket, $"{key}"), Value, null, null, null, null, null), default)).Error);

    private static async Task GetAsync(SimulatedNode node, string bucket, int key) =>
        RequestKind.Check((await node.Service<OwnCoordinators>().GetAsync(new((bucket, $"{key}"), null, null), default)).Error);

    private static void Expect(int found, int least, string what)
    {
        if (found < least) throw new InvalidOperationException($"{what} has {found} of {least} keys.");
    }

    private async Task FillAsync()
    {
        await Task.WhenAll(_world.Nodes.Select(static node => node.StartAsync()));
        await _world.DelayAsync(TimeSpan.FromSeconds(20));
        var lww = new BucketProperties(3, 2, 2, ConflictPolicy.LastWriteWins, Consistency.Eventual);
        await MakeAsync(Plain, lww);
        await MakeAsync(Agreed, lww with { Consistency = Consistency.Linearizable });
        // These keys are reaped while the background work is counted.
        await MakeAsync(Ending, lww with { Ttl = TimeSpan.FromSeconds(1) });
        await _world.DelayAsync(TimeSpan.FromSeconds(5));
        foreach (var bucket in new[] { Plain, Agreed, Ending }) await SendAsync((node, key) => PutAsync(node, bucket, key));
        for (var key = 0; key < TinyKeys; key++) await Door.Process!.Run(() => PutAsync(Door, Tiny, key));
        await _world.DelayAsync(TimeSpan.FromSeconds(5));

        async Task MakeAsync(string bucket, BucketProperties properties) =>
            RequestKind.Check((await Door.Process!.Run(() => Door.Coordinator.PutBucketAsync(bucket, properties, default).AsTask())).Error);
    }

    /// <summary>One request for each key. Each node has one under way, so few calls share a batch.</summary>
    private Task SendAsync(Func<SimulatedNode, int, Task> send) => Task.WhenAll(_world.Nodes.Select(async (node, index) =>
    {
        for (var key = index * KeysPerNode; key < (index + 1) * KeysPerNode; key++)
        {
            await node.Process!.Run(() => send(node, key));
            await _world.DelayAsync(TimeSpan.FromMilliseconds(5));
        }
    }));

    private async Task ListAsync(string bucket, int keys)
    {
        var (found, next) = (0, (string?)null);
        do
        {
            (var error, var names, next) = await Door.Lists.ListKeysAsync(new KeyListRequest(bucket, After: next), default);
            RequestKind.Check(error);
            found += names.Length;
        }
        while (next is not null);
        Expect(found, keys, "The listing");
    }

    /// <summary>As <c>kv backup</c> does it.</summary>
    private async Task BackUpAsync()
    {
        var grain = Door.Service<IGrainFactory>().GetGrain<IBackupGrain>(0);
        var (refusal, source) = await grain.DescribeAsync();
        RequestKind.Check(refusal);
        var (ranges, found) = (new Queue<int>(Enumerable.Range(0, source!.KeyRanges)), 0);
        await Task.WhenAll(Enumerable.Range(0, RangesAtOnce).Select(async _ =>
        {
            while (ranges.TryDequeue(out var range))
            {
                for (ulong? next = 0; next is { } from;)
                {
                    var cursor = new BackupCursor(source.Catalog.Cluster, source.Catalog.Version, range, from) { Pass = Guid.AllBitsSet };
                    var (error, head, _) = await grain.ReadAsync(cursor);
                    RequestKind.Check(error);
                    (found, next) = (found + head!.Records, head.Next);
                }
            }
        }));
        Expect(found, (2 * nodes * KeysPerNode) + TinyKeys, "The backup");
    }

    private void CountRequests(string name, Func<SimulatedNode, int, Task> send) =>
        Count($"{name}, per request", nodes * KeysPerNode, () => SendAsync(send));

    /// <summary>Kinds of calls that a quiet cluster makes too are left out, or long work would be charged with them.</summary>
    private MessageMeter Count(string work, double per, Func<Task> run)
    {
        using var meter = new MessageMeter(_world.Cluster);
        Run(run);
        var calls = meter.ByCall.Where(call => !_background.Contains(call.Key)).ToList();
        _figures[(work, "all")] = calls.Sum(static call => call.Value) / per;
        foreach (var (call, count) in calls) _figures[(work, call)] = count / per;
        return meter;
    }

    private void Run(Func<Task> work)
    {
        var task = _world.Outside.Run(work);
        if (!_world.Loop.RunUntil(() => task.IsCompleted, _world.Now + TimeSpan.FromHours(1)))
            throw new SimulationStalledException($"The work on {nodes} nodes did not end.");
        task.GetAwaiter().GetResult();
    }
}

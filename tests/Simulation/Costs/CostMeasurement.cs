using System.Buffers;
using OrleansKv.Hosting;
using OrleansKv.Simulation.Engine;
using OrleansKv.Simulation.Runs;
using OrleansKv.Simulation.World;
using OrleansKv.Topology.Ring;

namespace OrleansKv.Simulation.Costs;

/// <summary>
/// Counts what a request allocates, and its grain turns, on three healthy nodes together. All of it runs on one thread in virtual time,
/// so the machine's load changes nothing. Each kind of request gets a new cluster.
/// </summary>
internal sealed class CostMeasurement(SimulatedWorld world, RequestKind kind)
{
    private const int ManyCallers = 64;

    private int _sent;

    private long Bytes => GC.GetAllocatedBytesForCurrentThread() - world.Nodes.Sum(static node => node.Disk.AllocatedBytes);

    private long Turns => world.Nodes.Sum(static node => node.Service<SiloRuntime>().GrainTurns);

    public static async Task<int> PrintAsync(TextWriter output)
    {
        var options = new KvNodeOptions
        {
            Members = [.. Enumerable.Range(0, 3).Select(static i => new RingMember($"n{i}", 1, "zone"))],
            // An exchange would be charged to whichever row it falls into.
            AntiEntropy = new() { Interval = TimeSpan.FromHours(1) },
        };
        await output.WriteLineAsync($"{"request",-20}{"callers",8}{"bytes",10}{"turns",10}");
        foreach (var kind in RequestKind.All)
            await output.WriteAsync(await WorldThread.Start(() => new CostMeasurement(NewWorld(options), kind).MeasureRows()));
        return 0;
    }

    public static SimulatedWorld NewWorld(KvNodeOptions options)
    {
        var plan = SimulationPlan.Create(new SimulationOptions { Seed = 1, Faults = [], Defaults = true }) with
        {
            NodeOptions = options,
            Ring = new HashRing(options.Members, options.Ring),
            HasOwnClocks = false,
        };
        return new SimulatedWorld(plan, null) { RecordsStores = false };
    }

    /// <summary>.NET trims the shared pool by real time. A slow run would allocate buffers that a fast one finds there.</summary>
    private static void FillSharedPool()
    {
        for (var length = 16; length <= 4 << 20; length *= 2)
            foreach (var buffer in Enumerable.Repeat(length, 8).Select(ArrayPool<byte>.Shared.Rent).ToList())
                ArrayPool<byte>.Shared.Return(buffer);
    }

    private string MeasureRows()
    {
        foreach (var node in world.Nodes) node.Disk.IsSteady = true;
        Run(async () =>
        {
            await Task.WhenAll(world.Nodes.Select(static node => node.StartAsync()));
            await world.DelayAsync(TimeSpan.FromSeconds(5));
            var first = world.Nodes[0];
            var made = first.Process!.Run(() => first.Coordinator.PutBucketAsync(RequestKind.BucketName, kind.Bucket, default).AsTask());
            RequestKind.Check((await made).Error);
            await world.DelayAsync(TimeSpan.FromSeconds(5));
        });
        // Activates the grains, and fills pools and caches.
        Send(kind.Requests, ManyCallers);
        // The first passes of background work over new replicas must not be charged to a row.
        Run(() => world.DelayAsync(TimeSpan.FromSeconds(20)));
        Send(kind.Requests, ManyCallers);
        return MeasureRow(1) + MeasureRow(ManyCallers);
    }

    private string MeasureRow(int callers)
    {
        FillSharedPool();
        var (bytes, turns) = (Bytes, Turns);
        Send(kind.Requests, callers);
        return $"{kind.Name,-20}{callers,8}{(Bytes - bytes) / kind.Requests,10}{(double)(Turns - turns) / kind.Requests,10:0.00}\n";
    }

    /// <summary>Sends waves of requests, to the nodes in turn. A pause after each lets the slowest replica finish.</summary>
    private void Send(int requests, int callers) => Run(async () =>
    {
        var wave = new Task[callers];
        for (var end = _sent + requests; _sent < end;)
        {
            for (var i = 0; i < callers; i++)
            {
                var (node, number) = (world.Nodes[_sent % world.Nodes.Length], _sent++);
                wave[i] = node.Process!.Run(() => kind.SendAsync(node, number));
            }

            await Task.WhenAll(wave);
            await world.DelayAsync(TimeSpan.FromMilliseconds(2));
        }
    });

    private void Run(Func<Task> work)
    {
        var task = world.Outside.Run(work);
        if (!world.Loop.RunUntil(() => task.IsCompleted, world.Now + TimeSpan.FromMinutes(5)))
            throw new SimulationStalledException($"The requests of {kind.Name} did not end.");
        task.GetAwaiter().GetResult();
    }
}

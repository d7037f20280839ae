using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Hosting;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Usage;
using OrleansKv.Versioning;

namespace OrleansKv.Transactions;

/// <summary>Three nodes that reap quickly, with disks and heaps that a test can fill.</summary>
public sealed class IntentCluster : IAsyncLifetime
{
    internal const long Reserve = 16 << 20;
    internal const int Ranges = 8;

    internal static readonly string[] Nodes = ["Silo_0", "Silo_1", "Silo_2"];

    private readonly ConcurrentDictionary<string, SmallDisk> _disks = new();

    internal KvTestCluster Kv { get; private set; } = null!;

    public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
        Nodes.Length,
        static options => options with
        {
            Ring = new() { KeyRanges = Ranges },
            Reaping = options.Reaping with { Interval = TimeSpan.FromMilliseconds(300), ConfirmedFor = TimeSpan.FromSeconds(1) },
        },
        configureSilo: (node, silo) =>
        {
            silo.UseLogStore(_disks[node] = new SmallDisk(4 * Reserve), new() { MaintenanceInterval = TimeSpan.FromHours(1) });
            silo.Services.AddSingleton<IHeap>(new FakeHeap { LimitBytes = 1L << 30 });
        });

    public async Task DisposeAsync() => await Kv.DisposeAsync();

    internal async Task LeaveFreeAsync(long? bytes)
    {
        foreach (var (node, disk) in _disks)
        {
            disk.Reported = bytes;
            await Kv.ServiceOf<INodeStore>(node).Disk!.CheckAsync();
        }
    }

    internal void UseMemory(int percent, MemoryLevel expected)
    {
        foreach (var node in Nodes)
        {
            var (heap, memory) = ((FakeHeap)Kv.ServiceOf<IHeap>(node), Kv.ServiceOf<NodeMemory>(node));
            heap.LiveBytes = heap.LimitBytes * percent / 100;
            memory.Check();
            Assert.Equal(expected, memory.Level);
        }
    }
}

/// <summary>Looks into the replicas. A read through a proposer would end the intents that it meets.</summary>
internal static class HeldRegisters
{
    public static async Task<string> NewBucketAsync(this KvTestCluster kv, int n = 3, bool hasFeed = false)
    {
        var (name, properties) = ($"b{Guid.NewGuid():N}", BucketLookup.Linearizable with { N = n, Changes = hasFeed });
        Assert.Null((await kv.ServiceOf<ICoordinatorGrain>("Silo_0").PutBucketAsync(name, properties, default)).Error);
        return name;
    }

    public static async Task<VersionSet?[]> CopiesAsync(this KvTestCluster kv, ObjectKey key)
    {
        var ring = kv.ServiceOf<Peers>("Silo_0").Ring.Snapshot;
        var range = KeySpace.RangeOf(key.Bucket, key.Key, ring.KeyRanges);
        var homes = ring.LayoutOf(range).ReadList.Take(kv.ServiceOf<BucketLookup>("Silo_0").PropertiesOf(key.Bucket).N);
        return await Task.WhenAll(homes.Select(
            async node => (await kv.Grains.Replica<IKeyRangeGrain>(range, node).ReadAsync(key, ring.VersionOf(range))).Set));
    }

    public static async Task<VersionSet?> LatestAsync(this KvTestCluster kv, ObjectKey key) =>
        (await kv.CopiesAsync(key)).OfType<VersionSet>().MaxBy(RegisterRecords.BallotOf);

    public static async Task<bool> IsLockedAsync(this KvTestCluster kv, ObjectKey key) => (await kv.LatestAsync(key))?.HasIntent() == true;

    public static Task UntilFreeAsync(this KvTestCluster kv, ObjectKey key) =>
        Eventually.TrueAsync(async () => !await kv.IsLockedAsync(key), $"{key} is free");

    public static Task UntilReapedAsync(this KvTestCluster kv, ObjectKey key) =>
        Eventually.TrueAsync(async () => await kv.LatestAsync(key) is null, $"{key} is reaped");

    public static Task UntilSameAsync(this KvTestCluster kv, ObjectKey key) => Eventually.TrueAsync(
        async () => (await kv.CopiesAsync(key)).DistinctBy(static set => RegisterRecords.ProposalOf(set)?.Ballot).Count() == 1,
        $"the replicas of {key} agree");
}

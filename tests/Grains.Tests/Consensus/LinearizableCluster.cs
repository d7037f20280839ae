using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Coordination.Consensus;
using OrleansKv.Coordination.Quorums;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Storage;
using OrleansKv.Topology.Ring;
using OrleansKv.Versioning;

namespace OrleansKv.Consensus;

/// <summary>Three nodes whose writes a test can watch and refuse. They repair and reap only when the test asks.</summary>
public sealed class LinearizableCluster : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, FaultyNodeStore> _stores = new();
    private int _buckets;

    internal KvTestCluster Kv { get; private set; } = null!;

    internal ConcurrentQueue<(string Node, ObjectKey Key)> Writes { get; } = new();

    /// <summary>The writes that fail, by node and key.</summary>
    internal Func<string, ObjectKey, bool>? Refuses { get; set; }

    public async Task InitializeAsync() => Kv = await KvTestCluster.StartAsync(
        3,
        static options => options with
        {
            Ring = KvTestCluster.SmallRing,
            Reaping = options.Reaping with { Interval = TimeSpan.FromHours(1) },
        },
        node => _stores[node] = new FaultyNodeStore(new Actor(node, 1)) { BeforeWrite = (key, _) => WriteAsync(node, key) },
        pausesAntiEntropy: true);

    public async Task DisposeAsync() => await Kv.DisposeAsync();

    internal FaultyNodeStore StoreOf(string node) => _stores[node];

    internal string NewName() => $"b{Interlocked.Increment(ref _buckets)}";

    /// <summary>A key of a new linearizable bucket, and its home replicas.</summary>
    internal async Task<(ObjectKey Key, string[] Homes)> NewKeyAsync()
    {
        var key = new ObjectKey(NewName(), "key");
        Assert.Null((await Kv.Coordinator.PutBucketAsync(key.Bucket, BucketLookup.Linearizable, default)).Error);
        return (key, [.. await Kv.HomesAsync(key)]);
    }

    internal static int RangeOf(ObjectKey key) => KeySpace.RangeOf(key.Bucket, key.Key, KvTestCluster.SmallRing.KeyRanges);

    internal T ReplicaOf<T>(string node, ObjectKey key) where T : IGrainWithStringKey => Kv.Grains.Replica<T>(RangeOf(key), node);

    internal async Task<VersionSet?> HeldAsync(string node, ObjectKey key) =>
        (await ReplicaOf<IKeyRangeGrain>(node, key).ReadAsync(key, 1)).Set;

    internal Task UntilAllHoldAsync(ObjectKey key, long? ballot) => Eventually.TrueAsync(
        async () => (await Task.WhenAll(_stores.Keys.Select(node => HeldAsync(node, key))))
            .All(set => RegisterRecords.ProposalOf(set)?.Ballot == ballot),
        "all replicas hold the ballot");

    /// <summary>One attempt at a chosen proposer, as by a coordinator that reaches no earlier one.</summary>
    internal Task<ConsensusReply> ProposeAsync(string node, ObjectKey key, RegisterOperation operation) => SendAsync(
        node, new(ConsensusStep.Propose, RangeOf(key), 1, 3, key) { Operation = operation with { Deadline = long.MaxValue } });

    internal Task<ConsensusReply> SendAsync(string node, ConsensusRequest request) =>
        Kv.ServiceOf<ConsensusCalls>(node).CallAsync(node, request, TimeSpan.FromSeconds(30));

    private Task WriteAsync(string node, ObjectKey key)
    {
        if (Refuses?.Invoke(node, key) == true) return Task.FromException(new StoreOverloadedException("The test refuses it."));
        Writes.Enqueue((node, key));
        return Task.CompletedTask;
    }
}

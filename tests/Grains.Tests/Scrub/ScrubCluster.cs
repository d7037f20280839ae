using System.Text;
using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.DataTypes;
using OrleansKv.Hosting;
using OrleansKv.Membership;
using OrleansKv.Redis;
using OrleansKv.Replicas;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.Scrub;

/// <summary>Silos with log stores on the real disk, and a bucket of each kind.</summary>
public abstract class ScrubCluster : IAsyncLifetime
{
    private protected static readonly BucketProperties Plain =
        new(3, QuorumSize.Quorum, new QuorumSize(QuorumKind.All, 0), ConflictPolicy.Siblings, Consistency.Eventual);

    private protected static readonly string[] All = ["Silo_0", "Silo_1", "Silo_2"];

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("kv-scrub-");

    private protected KvTestCluster Kv { get; private set; } = null!;

    private protected IDataGrain Data => Kv.Grains.GetGrain<IDataGrain>(0);

    private protected IClusterScrubGrain Scrubs => Kv.Grains.GetGrain<IClusterScrubGrain>(0);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Kv.DisposeAsync();
        _root.Delete(recursive: true);
    }

    private protected async Task StartAsync(int nodes = 3, AntiEntropyOptions? options = null, long cacheBytes = 0)
    {
        Kv = await KvTestCluster.StartAsync(
            nodes, node => node with { Ring = KvTestCluster.SmallRing, AntiEntropy = options ?? new() { ScrubInterval = TimeSpan.Zero } },
            configureSilo: (name, silo) => silo.UseLogStore(StoreOf(name), new LogStoreOptions { CacheBytes = cacheBytes }));
        Kv.EntersByFirstNode = true;
        await MakeAsync("plain", Plain);
        await MakeAsync("strong", Plain with { Consistency = Consistency.Strong });
        await MakeAsync("set", Plain with { Conflict = ConflictPolicy.Merge, Type = DataType.Set });
        await MakeAsync("agreed", BucketLookup.Linearizable);

        async Task MakeAsync(string name, BucketProperties bucket) =>
            Assert.Null((await Kv.Coordinator.PutBucketAsync(name, bucket, default)).Error);
    }

    private protected string StoreOf(string node) => Path.Combine(_root.FullName, node);

    /// <summary>Writes a value, and waits until all replicas have it.</summary>
    private protected async Task PutAsync(ObjectKey key, string value)
    {
        Assert.Null((await Kv.PutAsync(key, value)).Error);
        await AwaitCopiesAsync(key);
    }

    private protected Task AwaitCopiesAsync(ObjectKey key) => Eventually.TrueAsync(
        async () => (await Kv.LocateAsync(key)).Replicas.Where(static each => each.IsHome).ToList() is var homes
            && homes.TrueForAll(each => each.State == ReplicaState.Present && each.ETag == homes[0].ETag),
        "all replicas have the value");

    private protected void Flip(string text, params string[] nodes) =>
        Assert.All(nodes, node => Assert.NotEqual(0, Rot.Flip(StoreOf(node), text)));

    private protected async Task<ScrubStatus> StatusAsync(string node) =>
        (await Scrubs.GetScrubsAsync()).Single(each => each.Node == node).Scrub!;

    private protected async Task<ScrubResult> ScrubAsync(string node)
    {
        var asked = Assert.Single(await Scrubs.RequestScrubAsync(node)).Scrub!;
        return (await AwaitPassesAsync(node, asked.Passes + 1)).Last!;
    }

    private protected async Task<ScrubStatus> AwaitPassesAsync(string node, long passes)
    {
        ScrubStatus? status = null;
        await Eventually.TrueAsync(async () => (status = await StatusAsync(node))?.Passes >= passes, () => $"{node} is done: {status}");
        return status!;
    }

    /// <summary>The replies in RESP, or the code of the error.</summary>
    private protected async Task<string> RedisAsync(ObjectKey key, params string[] commands)
    {
        var batch = CommandBatch.Of([.. commands.Select(static each => each.Split(' ').Select(Encoding.UTF8.GetBytes).ToArray())]);
        var result = await Kv.Service<ICommandRunner>().RunAsync(key, batch, default);
        return result.Error?.Code.ToString() ?? string.Concat(result.Replies.Items.Select(Encoding.UTF8.GetString));
    }
}

using System.Collections.Concurrent;
using OrleansKv.AntiEntropy;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Ring;
using OrleansKv.Storage;
using OrleansKv.Versioning;

namespace OrleansKv.Transfer;

[Collection(TimedClusters.Name)]
[Trait("Part", "long")]
public sealed class TransferTests
{
    private const int Keys = 600;
    private readonly ConcurrentDictionary<string, FaultyNodeStore> _stores = new();

    [Fact]
    public async Task Keys_lack_a_copy_while_a_node_is_down_and_until_its_new_disk_is_filled()
    {
        await using var kv = await StartAsync(3);
        await kv.KillAsync("Silo_2");
        await Eventually.TrueAsync(
            async () => await StatusAsync(kv, "Silo_0") is { KeysLacking: Keys, SecondsLeft: null }, "one replica counts the keys");
        Assert.Equal(0, (await StatusAsync(kv, "Silo_1")).KeysLacking);

        var disk = new TaskCompletionSource();
        _stores["Silo_2"] = new(new Actor("Silo_2", 2)) { BeforeWrite = (key, _) => key.Bucket == "b" ? disk.Task : Task.CompletedTask };
        await kv.RestartAsync("Silo_2");
        await Eventually.TrueAsync(
            async () => await StatusAsync(kv, "Silo_2") is { KeysLacking: Keys, Refilling: true }, "the node knows what it lacks");
        disk.SetResult();
        await Eventually.TrueAsync(
            async () => await StatusAsync(kv, "Silo_2") is { KeysLacking: 0, SecondsLeft: 0, Refilling: false }, "it is filled");
        Assert.Equal(Keys, await CountAsync("Silo_2"));
    }

    [Fact]
    public async Task A_node_that_leaves_hands_over_and_drops_ranges_of_many_pages()
    {
        await using var kv = await StartAsync(4);
        await kv.CarryOutAsync(new RingChange(RingChangeKind.Leave, "Silo_3"));
        foreach (var node in _stores.Keys) Assert.Equal(node == "Silo_3" ? 0 : Keys, await CountAsync(node));
    }

    private static async Task<TransferStatus> StatusAsync(KvTestCluster kv, string node) =>
        (await kv.Grains.GetGrain<IAntiEntropyGrain>(node).GetSummaryAsync()).Transfer!;

    private async Task<long> CountAsync(string node) => (await ((INodeStore)_stores[node]).GetSizesAsync())
        .Where(static size => size.Range < KvTestCluster.SmallRing.KeyRanges).Sum(static size => size.Keys);

    private async Task<KvTestCluster> StartAsync(short nodes)
    {
        var kv = await KvTestCluster.StartAsync(
            nodes,
            static options => options with
            {
                Ring = KvTestCluster.SmallRing,
                AntiEntropy = options.AntiEntropy with { MaxListedKeys = 1 },
                Handoff = options.Handoff with { DropDelay = TimeSpan.Zero },
            },
            node => _stores.GetOrAdd(node, static name => new FaultyNodeStore(new Actor(name, 1))));
        kv.EntersByFirstNode = true;
        foreach (var node in _stores.Keys) await Eventually.TrueAsync(async () => !(await StatusAsync(kv, node)).Refilling, "all have met");
        for (var i = 0; i < Keys; i++) Assert.Null((await kv.PutAsync(new("b", $"{i}"), "v", w: new QuorumSize(QuorumKind.All, 0))).Error);
        return kv;
    }
}

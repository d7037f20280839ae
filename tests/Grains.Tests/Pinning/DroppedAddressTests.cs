using Orleans.Configuration;
using OrleansKv.Cluster;
using OrleansKv.Replicas;
using OrleansKv.Ring;

namespace OrleansKv.Pinning;

public sealed class DroppedAddressTests
{
    [Fact]
    public async Task Calls_find_the_same_replicas_again_when_the_cache_of_addresses_has_room_for_only_three()
    {
        await using var kv = await KvTestCluster.StartAsync(
            3, configureSilo: static (_, silo) => silo.Configure<GrainDirectoryOptions>(static directory => directory.CacheSize = 3));
        ObjectKey[] keys = [.. Enumerable.Range(0, 50).Select(static i => new ObjectKey("b", $"key-{i}"))];
        var (replicas, ranges) = (kv.Service<OwnReplicas>(), kv.Service<CurrentRing>().Snapshot.KeyRanges);

        await PutAllAsync("first");
        var first = Activations();
        await PutAllAsync("second");

        Assert.All(first, Assert.NotNull);
        Assert.Equal(first, Activations());
        foreach (var key in keys) Assert.Equal(["first", "second"], await kv.ValuesAsync(key));

        async Task PutAllAsync(string value) =>
            Assert.All(await Task.WhenAll(keys.Select(key => kv.PutAsync(key, value, w: 3))), static result => Assert.Null(result.Error));
        KeyRangeGrain?[] Activations() => [.. keys.Select(key => replicas.Find(KeySpace.RangeOf(key.Bucket, key.Key, ranges)))];
    }
}

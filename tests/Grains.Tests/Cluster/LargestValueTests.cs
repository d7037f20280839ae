using System.Runtime.InteropServices;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Cluster;

/// <summary>The largest values that settings can allow, on real silos.</summary>
[Collection(TimedClusters.Name)]
public sealed class LargestValueTests
{
    private const int MaxValueBytes = 64 * 1024 * 1024;

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_conditional_write_carries_the_old_value_and_the_new_one()
    {
        await using var kv = await KvTestCluster.StartAsync(3, options => options with
        {
            Coordination = options.Coordination with
            {
                MaxValueBytes = MaxValueBytes,
                ReplicaTimeout = TimeSpan.FromSeconds(10),
                RequestTimeout = TimeSpan.FromSeconds(60),
            },
        });
        var key = new ObjectKey("b", "large");
        var first = await PutAsync(kv, key, 1, null);
        Assert.Null(first.Error);

        // Each node's coordinator in turn: the replica that makes the version is on another one for some.
        for (byte i = 2; i <= 4; i++)
        {
            var read = await kv.GetAsync(key);
            Assert.Null(read.Error);
            kv.EntersByNode = $"Silo_{i - 2}";
            Assert.Null((await PutAsync(kv, key, i, new Precondition(false, [read.ETag!]))).Error);
        }

        Assert.Equal(4, Assert.Single((await kv.GetAsync(key)).Siblings).Content.Value[^1]);
    }

    private static Task<PutResult> PutAsync(KvTestCluster kv, ObjectKey key, byte content, Precondition? condition)
    {
        var value = new byte[MaxValueBytes];
        value.AsSpan().Fill(content);
        var put = new PutRequest(key, ImmutableCollectionsMarshal.AsImmutableArray(value), null, null, condition, null, null);
        return kv.Coordinator.PutAsync(put, CancellationToken.None).AsTask();
    }
}

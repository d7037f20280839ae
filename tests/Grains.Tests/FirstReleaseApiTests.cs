using System.Buffers.Binary;
using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using OrleansKv.Cluster;
using OrleansKv.Ring;
using OrleansKv.Storage.Log;
using OrleansKv.Storage.States;

namespace OrleansKv;

/// <summary>Public members that the product itself does not use, but programs written for the first release may.</summary>
public sealed class FirstReleaseApiTests
{
    [Fact]
    public async Task A_silo_offers_the_storage_of_its_pinned_grains_as_a_service()
    {
        await using var kv = await KvTestCluster.StartAsync(1);
        var (grain, found) = (GrainId.Create("cart", "1"), new GrainState<int>());

        await kv.Service<NodeGrainStorage>().WriteStateAsync("items", grain, new GrainState<int>(3));
        await kv.Service<IServiceProvider>().GetRequiredKeyedService<IGrainStorage>("node").ReadStateAsync("items", grain, found);

        Assert.Equal(3, found.State);
    }

    [Fact]
    public void A_ring_tells_the_range_of_a_key_and_the_tokens_and_share_of_a_node()
    {
        var ring = new HashRing([new RingMember("a", 1, "z"), new RingMember("b", 3, "z")]);

        Assert.Equal(KeySpace.RangeOf(KeySpace.PositionOf("b", "k"), ring.KeyRanges), ring.RangeOf("b", "k"));
        Assert.Equal(3 * ring.Parameters.TokensPerWeight, ring.Tokens("b").Length);
        Assert.Equal(new VnodeToken(BinaryPrimitives.ReadUInt128BigEndian(MD5.HashData("b#1"u8)), "b"), ring.Tokens("b")[1]);
        Assert.Equal(0.75 * ring.KeyRanges, ring.WeightShare("b", 1));
    }

    [Fact]
    public void A_report_on_a_store_has_the_findings_of_its_recovery()
    {
        var recovery = new LogStoreRecovery(1, 0, 0, 0, DamagedKeys: 2, 0, 0, TornBytes: 3, DamagedHeaders: 4, 0, true, false, true, true);
        var report = new LogStoreReport("n1", 1, recovery, null!, 0, 0, 0, 0, []);

        Assert.Equal((1, 2L, 3L, 4), (report.Segments, report.DamagedKeys, report.TornBytes, report.DamagedHeaders));
        Assert.Equal((true, false), (report.IsCutShort, report.WasClosed));
    }
}

using OrleansKv.Backup;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Coordination.Buckets;
using OrleansKv.Deletions;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Services.Replication;
using OrleansKv.Versioning;

namespace OrleansKv.Replication;

public sealed class LinkReceiverTests
{
    [Fact]
    public async Task A_target_stores_the_valid_records_with_a_node_down()
    {
        await using var kv = await KvTestCluster.StartAsync(3);
        kv.EntersByNode = "Silo_0";
        await kv.KillAsync("Silo_2");
        Assert.Empty((await kv.Grains.GetGrain<IReplicationGrain>(0).ManageAsync(new(LinkAction.List))).View!.Links);
        var batch = LinkBatch.Of(BatchKind.Open, new("west", "id", 1, null, []), kv.Service<BucketLookup>().Defaults);
        batch = batch with { Kind = BatchKind.Data, Generation = (await SendAsync(batch)).Receipt!.Generation };

        var value = new VersionedValue(new Dot(new Actor("Silo_0", 1), 1), new(1), ValueChecksum.Create([.. "far"u8], null));
        var set = new VersionSet(CausalContext.Empty.With(value.Dot, value.Written), [value]);
        await kv.PutAsync(("b", "k"), "near");
        var (error, receipt) = await SendAsync(batch with { Records = [new(("other", "k"), set), new(("b", "k"), set)] });
        Assert.Equal((null, 1), (error, receipt?.Rejected));
        Deletion[] deletions = [new("a", "other", DeletionScope.Keys, null, 1), new("a", "b", DeletionScope.Keys, null, 1L << 45)];
        foreach (var bad in deletions)
            Assert.Equal(KvErrorCode.InvalidArgument, (await SendAsync(batch with { Deletions = [bad] })).Error?.Code);
        Assert.Equal(["far", "near"], (await kv.ValuesAsync(("b", "k"))).Order());
        Assert.Empty(await kv.ValuesAsync(("other", "k")));

        ValueTask<ReceiveReply> SendAsync(LinkBatch sent) =>
            kv.Grains.GetGrain<IReplicationGrain>(0).ReceiveAsync("b", new BackupRecords([.. sent.Write()]));
    }
}

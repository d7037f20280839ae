using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Versioning;

namespace OrleansKv.Cluster;

/// <summary>A change from siblings to last-write-wins, on five real silos.</summary>
public sealed class ConflictChangeTests(ObjectTests.FiveNodes nodes) : IClassFixture<ObjectTests.FiveNodes>
{
    private static readonly BucketProperties Lww =
        new(3, QuorumSize.Quorum, QuorumSize.Quorum, ConflictPolicy.LastWriteWins, Consistency.Eventual);

    private KvTestCluster Kv => nodes.Kv;

    [Fact]
    public async Task A_bucket_with_siblings_changes_only_when_that_is_confirmed()
    {
        await FillAsync("carts");
        var key = await AddSiblingsAsync("carts");
        await AssertRefusedAsync("carts", Lww);
        await AssertRefusedAsync("carts", Lww with { N = 4 });
        Assert.Equal(["bread", "milk"], (await Kv.ValuesAsync(key)).Order());

        Assert.Equal(Lww, (await ChangeAsync("carts", Lww with { DiscardSiblings = true })).Properties);
        Assert.Single(await Kv.ValuesAsync(key));
    }

    [Fact]
    public async Task A_bucket_whose_siblings_were_resolved_changes_without_a_confirmation()
    {
        await FillAsync("resolved");
        var key = await AddSiblingsAsync("resolved");
        Assert.Null((await Kv.PutAsync(key, "both", (await Kv.GetAsync(key)).Context)).Error);
        Assert.Null((await Kv.DeleteAsync(("resolved", "k1"))).Error);
        Assert.Equal(Lww, (await ChangeAsync("resolved", Lww)).Properties);
    }

    [Fact]
    public async Task A_value_beside_a_later_delete_counts_as_a_sibling()
    {
        ObjectKey key = ("half-deleted", "k");
        var first = await Kv.PutAsync(key, "milk");
        Assert.Null((await Kv.PutAsync(key, "bread", w: new QuorumSize(QuorumKind.All, 0))).Error);
        Assert.Null((await Kv.DeleteAsync(key, first.Context)).Error);
        Assert.Equal(["bread"], await Kv.ValuesAsync(key));
        await AssertRefusedAsync(key.Bucket, Lww);
    }

    private async Task FillAsync(string bucket) => Assert.All(
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => Kv.PutAsync((bucket, $"k{i}"), "one"))),
        static put => Assert.Null(put.Error));

    private async Task<ObjectKey> AddSiblingsAsync(string bucket)
    {
        foreach (var value in (string[])["milk", "bread"]) Assert.Null((await Kv.PutAsync((bucket, "cart"), value)).Error);
        return (bucket, "cart");
    }

    private async Task AssertRefusedAsync(string bucket, BucketProperties wanted)
    {
        var error = (await ChangeAsync(bucket, wanted)).Error;
        Assert.Equal(KvErrorCode.BucketInUse, error?.Code);
        Assert.Contains("has keys with siblings", error!.Detail);
        Assert.Equal(ConflictPolicy.Siblings, (await Kv.Coordinator.GetBucketAsync(bucket, default)).Properties!.Conflict);
    }

    private Task<BucketResult> ChangeAsync(string bucket, BucketProperties wanted) =>
        Kv.Coordinator.PutBucketAsync(bucket, wanted, default).AsTask();
}

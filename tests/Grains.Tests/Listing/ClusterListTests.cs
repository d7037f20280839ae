using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Cluster;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Rules;
using OrleansKv.Replicas;
using OrleansKv.Ring;

namespace OrleansKv.Listing;

/// <summary>Lists of real clusters.</summary>
[Collection(TimedClusters.Name)]
public sealed class ClusterListTests
{
    private const string Victim = "Silo_3";

    [Theory]
    [InlineData(0)]
    [InlineData(600)]
    [Trait("Part", "long")]
    public async Task Keys_are_listed_once_each_by_pages_of_any_length_and_deleted_and_expired_ones_are_not(int heapBytes)
    {
        // A node that is short of memory selects each page from a scan.
        await using var kv = await KvTestCluster.StartAsync(
            3, configureSilo: (_, silo) => silo.Services.AddSingleton<IHeap>(new FakeHeap { LiveBytes = heapBytes }));
        var keys = await PutAsync(kv, "b", "k", 300);
        await PutAsync(kv, "other", "k", 20);
        Assert.Null((await kv.DeleteAsync(new ObjectKey("b", "k-7"))).Error);
        await PutWithTtlAsync(kv, "b", "short", TimeSpan.FromSeconds(1));
        await PutWithTtlAsync(kv, "b", "long", TimeSpan.FromHours(1));
        await Eventually.TrueAsync(async () => (await kv.ValuesAsync(new ObjectKey("b", "short"))).Length == 0, "the value has expired");

        var expected = keys.Remove("k-7").Add("long").Order(StringComparer.Ordinal);
        foreach (var limit in (int?[])[null, 1, 7, ListLimits.MaxPage])
            Assert.Equal(expected, (await ListAsync(kv, "b", limit: limit)).Order(StringComparer.Ordinal));
        Assert.Equal(keys.Where(static key => key.StartsWith("k-1", StringComparison.Ordinal)).Order(StringComparer.Ordinal), (await ListAsync(kv, "b", "k-1", 5)).Order(StringComparer.Ordinal));
        Assert.Empty(await ListAsync(kv, "nothing"));
        Assert.Equal(["b", "other"], await ListBucketsAsync(kv, 1));
    }

    [Fact]
    public async Task Values_come_with_their_keys_all_siblings_of_them_and_large_ones_over_several_pages()
    {
        await using var kv = await KvTestCluster.StartAsync(3);
        var keys = await PutAsync(kv, "b", "k", 50);
        Assert.Null((await kv.PutAsync(new ObjectKey("b", "k-3"), "sibling")).Error);
        var large = new string('x', 400_000);
        foreach (var i in Enumerable.Range(0, 12)) Assert.Null((await kv.PutAsync(new ObjectKey("b", $"large-{i}"), large)).Error);

        var listed = new List<ListedKey>();
        string? next = null;
        do
        {
            var page = await kv.Grains.GetGrain<IListingGrain>(0).ListValuesAsync(new KeyListRequest("b", null, next), CancellationToken.None);
            Assert.Null(page.Error);
            // The last key range may bring as much again as the page had, and its last value goes over that.
            Assert.InRange(page.Keys.Sum(static key => key.ValueBytes()), 0, (2 << 20) + 400_000);
            listed.AddRange(page.Keys);
            next = page.Next;
        }
        while (next is not null);

        Assert.Equal(62, listed.Select(static key => key.Key).Distinct().Count());
        Assert.Equal(62, listed.Count);
        Assert.All(listed.Where(static key => key.Key.StartsWith("large", StringComparison.Ordinal)), static key => Assert.Equal(400_000, key.Versions.Single().Value.Length));
        foreach (var key in keys)
        {
            var texts = listed.Single(each => each.Key == key).Versions.Select(static version => Encoding.UTF8.GetString(version.Value.AsSpan())).Order(StringComparer.Ordinal);
            Assert.Equal(key == "k-3" ? ["k-3", "sibling"] : [key], texts);
        }
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_dead_node_and_one_that_is_back_without_what_it_missed_change_nothing_and_two_dead_ones_are_an_error_after_which_the_listing_goes_on()
    {
        await using var kv = await KvTestCluster.StartAsync(5);
        kv.EntersByFirstNode = true;
        var keys = await PutAsync(kv, "b", "k", 200);
        var first = await PageAsync(kv, new KeyListRequest("b", Limit: 50));
        Assert.Null(first.Error);

        await kv.KillAsync(Victim);
        keys = keys.AddRange(await PutAsync(kv, "b", "during", 100));
        foreach (var key in keys.Take(40).ToList())
        {
            Assert.Null((await kv.DeleteAsync(new ObjectKey("b", key))).Error);
            keys = keys.Remove(key);
        }

        Assert.Equal(keys.Order(StringComparer.Ordinal), (await ListAsync(kv, "b")).Order(StringComparer.Ordinal));

        await kv.KillAsync("Silo_2");
        NamePage failed;
        var token = first.Next;
        while ((failed = await PageAsync(kv, new KeyListRequest("b", After: token, Limit: 50))).Error is null) token = failed.Next!;
        Assert.Equal(KvErrorCode.QuorumNotMet, failed.Error.Code);
        Assert.Equal((2, 1), (failed.Error.Needed, failed.Error.Got));
        Assert.Equal(KvErrorCode.QuorumNotMet, (await kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(null, null, CancellationToken.None)).Error!.Code);

        // Their stores were in memory: they come back with nothing, and keys are listed all the same once they count.
        await kv.RestartAsync("Silo_2");
        await kv.RestartAsync(Victim);
        await Eventually.TrueAsync(async () => (await PageAsync(kv, new KeyListRequest("b", After: token, Limit: 50))).Error is null, "the listing goes on with the same token");
        await Eventually.TrueAsync(async () => (await TryListAsync(kv, "b"))?.Order(StringComparer.Ordinal).SequenceEqual(keys.Order(StringComparer.Ordinal)) == true, "all keys are listed");
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Each_key_is_listed_once_while_nodes_join_and_leave()
    {
        await using var kv = await KvTestCluster.StartAsync(3, static options => options with { Handoff = options.Handoff with { DropDelay = TimeSpan.FromMilliseconds(200) } });
        kv.EntersByFirstNode = true;
        var keys = await PutAsync(kv, "b", "k", 400);
        await kv.RestartAsync(Victim);
        var change = Task.Run(async () =>
        {
            await kv.CarryOutAsync(new RingChange(RingChangeKind.Join, Victim));
            await kv.CarryOutAsync(new RingChange(RingChangeKind.Leave, "Silo_1"));
        });
        var lists = 0;
        for (; !change.IsCompleted || lists == 0; lists++)
            Assert.Equal(keys.Order(StringComparer.Ordinal), (await ListAsync(kv, "b", limit: 30)).Order(StringComparer.Ordinal));
        await change;
        Assert.Equal(keys.Order(StringComparer.Ordinal), (await ListAsync(kv, "b", limit: 30)).Order(StringComparer.Ordinal));
        Assert.True(lists > 1, "the ring changed during one listing");
    }

    [Fact]
    public async Task What_a_list_cannot_be_asked_is_refused()
    {
        await using var kv = await KvTestCluster.StartAsync(1);
        await PutAsync(kv, "b", "k", 3);
        var token = (await PageAsync(kv, new KeyListRequest("b", "k", Limit: 1))).Next!;
        Assert.Null((await PageAsync(kv, new KeyListRequest("b", "k", token, ListLimits.MaxPage))).Error);
        Assert.Null((await PageAsync(kv, new KeyListRequest("b", new string('k', 1024)))).Error);
        KeyListRequest[] bad =
        [
            new("", null), new("b c"), new("b", new string('k', 1025)), new("b", Limit: 0), new("b", Limit: ListLimits.MaxPage + 1),
            new("b", "k", token[..^1]), new("b", "k", ""), new("b", "k", "?"), new("b", null, token), new("c", "k", token),
        ];
        Assert.NotNull(RequestRules.CheckLength("\ud800", "prefix"));
        foreach (var request in bad) Assert.Equal(KvErrorCode.InvalidArgument, (await PageAsync(kv, request)).Error?.Code);
        Assert.Equal(KvErrorCode.InvalidArgument, (await kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(token, null, CancellationToken.None)).Error!.Code);
        Assert.Equal(KvErrorCode.InvalidArgument, (await kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(null, 0, CancellationToken.None)).Error!.Code);
    }

    private static async Task<ImmutableArray<string>> PutAsync(KvTestCluster kv, string bucket, string name, int count)
    {
        var keys = Enumerable.Range(0, count).Select(i => $"{name}-{i}").ToImmutableArray();
        foreach (var some in keys.Chunk(50))
            foreach (var result in await Task.WhenAll(some.Select(key => kv.PutAsync(new ObjectKey(bucket, key), key)))) Assert.Null(result.Error);
        return keys;
    }

    private static async Task PutWithTtlAsync(KvTestCluster kv, string bucket, string key, TimeSpan ttl) =>
        Assert.Null((await kv.Coordinator.PutAsync(new PutRequest(new ObjectKey(bucket, key), [1], null, null, null, null, null, Ttl: ttl), CancellationToken.None)).Error);

    private static ValueTask<NamePage> PageAsync(KvTestCluster kv, KeyListRequest request) => kv.Grains.GetGrain<IListingGrain>(0).ListKeysAsync(request, CancellationToken.None);

    private static async Task<List<string>> ListAsync(KvTestCluster kv, string bucket, string? prefix = null, int? limit = null)
    {
        var listed = new List<string>();
        string? next = null;
        do
        {
            var page = await PageAsync(kv, new KeyListRequest(bucket, prefix, next, limit));
            Assert.True(page.Error is null, page.Error?.ToString());
            Assert.True(page.Names.Length <= (limit ?? ListLimits.DefaultPage));
            listed.AddRange(page.Names);
            next = page.Next;
        }
        while (next is not null);
        return listed;
    }

    private static async Task<List<string>?> TryListAsync(KvTestCluster kv, string bucket)
    {
        var page = await PageAsync(kv, new KeyListRequest(bucket));
        return page.Error is null ? [.. page.Names] : null;
    }

    private static async Task<List<string>> ListBucketsAsync(KvTestCluster kv, int limit)
    {
        var listed = new List<string>();
        string? next = null;
        do
        {
            var page = await kv.Grains.GetGrain<IListingGrain>(0).ListBucketsAsync(next, limit, CancellationToken.None);
            Assert.Null(page.Error);
            listed.AddRange(page.Names);
            next = page.Next;
        }
        while (next is not null);
        return listed;
    }
}

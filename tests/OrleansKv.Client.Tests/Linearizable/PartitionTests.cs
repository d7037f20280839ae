using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Linearizable;

/// <summary>Ordered partitions against a real cluster, over both transports.</summary>
[Collection(ClientClusters.Name)]
public sealed class PartitionTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    private readonly string _bucket = Guid.NewGuid().ToString("N");

    public static TheoryData<Way> Ways => [Way.Http, Way.Orleans];

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Typed_values_are_appended_listed_in_both_directions_and_trimmed(Way way)
    {
        await using var client = await OpenAsync(way, KvConsistency.Linearizable);
        var events = client.Bucket<string>(_bucket);
        Assert.Equal("ä b::00000000000000000001", (await events.AppendAsync("ä b", "one", new() { Expect = 0 })).Key);
        var more = await events.AppendManyAsync("ä b", ["two", "three", "four"], new() { Expect = 1 });
        var late = await Assert.ThrowsAsync<KvException>(() => events.AppendAsync("ä b", "late", new() { Expect = 1 }));
        Assert.Equal((KvCodes.PreconditionFailed, FailureOutcome.NotDone, 4), (late.Code, late.Outcome, late.LastNumber));

        Assert.Equal("four three two one", await ValuesAsync(new() { Reverse = true, PageSize = 3 }));
        Assert.Equal("two three", await ValuesAsync(new() { From = more.Keys[0], To = more.Keys[2], PageSize = 1 }));
        await events.TrimAsync("ä b", more.Keys[1]);
        Assert.Equal("three four", await ValuesAsync(new()));
        await events.DeletePartitionAsync("ä b");
        Assert.Equal(5, (await events.AppendAsync("ä b", "five")).Number);
        Assert.Equal("five", await ValuesAsync(new()));

        await events.SetAsync("ä b:", "a partition whose name ends in a part of the separator");
        Assert.NotNull(await events.GetAsync("ä b:"));

        async Task<string> ValuesAsync(KvListOptions options) =>
            string.Join(' ', await events.ListAsync(options with { Prefix = "ä b::" }).Select(static entry => entry.Value).ToListAsync());
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_follower_gets_each_entry_once_and_in_order_while_others_append(Way way)
    {
        await using var client = await OpenAsync(way, KvConsistency.Linearizable);
        var events = client.Bucket<int>(_bucket);
        var followed = events.FollowAsync(new() { Prefix = "p::", PageSize = 7 }).Take(100).ToListAsync().AsTask();
        var appended = await Task.WhenAll(Enumerable.Range(0, 100).Select(async i => ((await events.AppendAsync("p", i)).Key, i)));
        Assert.Equal(
            appended.OrderBy(static each => each.Key, StringComparer.Ordinal),
            (await followed.WaitAsync(Eventually.Patience)).Select(static entry => (entry.Key, entry.Value)));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task An_eventual_bucket_is_listed_and_trimmed_but_takes_no_append(Way way)
    {
        await using var client = await OpenAsync(way, KvConsistency.Eventual);
        foreach (var key in (string[])["p::a", "p::b", "p::c", "p:d"]) await client.PutAsync(_bucket, key, new byte[1]);
        await client.TrimAsync(_bucket, "p", "p::b");
        Assert.Equal(["p::c", "p::b"], await client.ListKeysAsync(_bucket, new() { Prefix = "p::", Reverse = true }).ToListAsync());
        await client.DeletePartitionAsync(_bucket, "p");
        Assert.Equal(["p:d"], await client.ListKeysAsync(_bucket).ToListAsync());
        var refusal = await Assert.ThrowsAsync<KvException>(() => client.AppendAsync(_bucket, "p", new byte[1]));
        Assert.Equal(KvCodes.InvalidArgument, refusal.Code);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_client_that_knows_nodes_sends_all_keys_of_a_partition_to_one_of_them(Way way)
    {
        await using var creator = await OpenAsync(way, KvConsistency.Linearizable);
        var (client, nodes) = cluster.RoutedClient(way);
        await using var routed = client;
        await client.GetBucketAsync(_bucket);
        await Eventually.TrueAsync(
            async () =>
            {
                nodes.Clear();
                for (var i = 0; i < 20; i++) await client.PutAsync(_bucket, $"p::{i}", new byte[1]);
                return nodes.Distinct().ToList() is [not "any"];
            },
            "the client has learned the ring");
    }

    private async Task<KvClient> OpenAsync(Way way, Consistency consistency)
    {
        var client = cluster.Client(way);
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Consistency = consistency, PartitionBy = "::" });
        return client;
    }
}

using System.Collections.Concurrent;
using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;
using OrleansKv.Membership;

namespace OrleansKv.Client.Transport;

/// <summary>Bulk writes and learned routes, which only HTTP has.</summary>
public sealed partial class TransportTests
{
    [Theory]
    [InlineData(31, 1, 0)]
    [InlineData(32, 1, 1)]
    [InlineData(1_000, 1, 1)]
    [InlineData(1_001, 1, 2)]
    [InlineData(40, 24_000, 2)]
    [InlineData(40, 25_000, 0)]
    public async Task Many_small_puts_share_requests(int count, int bytes, int requests)
    {
        var sent = new ConcurrentQueue<(HttpMethod Method, string Path)>();
        await using var client = Watched(request => sent.Enqueue((request.Method, request.RequestUri!.AbsolutePath)));
        var puts = ManyPuts($"bulk-{count}-{bytes}", count, bytes);
        Assert.All(await client.PutManyAsync(puts), static outcome => Assert.Null(outcome.Error));
        Assert.Equal(requests, sent.Count(each => each == (HttpMethod.Post, $"/v1/buckets/{puts[0].Key.Bucket}/keys")));
        Assert.Equal(bytes, (await client.GetAsync(puts[^1].Key.Bucket, puts[^1].Key.Key)).Value!.Bytes.Length);
    }

    [Fact]
    public async Task Puts_in_bulk_mean_what_single_puts_mean()
    {
        await using var client = cluster.Client(Way.Http);
        var puts = ManyPuts("bulk", 40, 1);
        var first = await client.PutManyAsync(puts);
        await client.DeleteAsync("bulk", "k2", new() { W = new(QuorumKind.Count, 3) });
        puts[0] = puts[0] with { Options = new() { Context = first[0].Result!.Context, ContentType = "a/b", Ttl = TimeSpan.FromHours(1) } };
        puts[1] = puts[1] with { Options = new() { Condition = KvCondition.Absent } };
        puts[2] = puts[2] with { Options = puts[1].Options };
        puts[3] = puts[3] with { Options = puts[0].Options };
        puts[4] = puts[5] = puts[1] with { Key = ("bulk", "twice") };

        var second = await client.PutManyAsync(puts);
        Assert.Equal([204, 412, 204, 400, 204, 412, 204], second.Take(7).Select(static outcome => outcome.Error?.Status ?? 204));
        var replaced = await client.GetAsync("bulk", "k0");
        Assert.Equal(second[0].Result!.ETag, replaced.ETag);
        Assert.True(replaced.Siblings is [{ ContentType: "a/b", ExpiresAt: not null }]);
        Assert.Equal(2, (await client.GetAsync("bulk", "k6")).Siblings.Length);
    }

    [Fact]
    public async Task Puts_go_alone_where_the_route_for_bulk_writes_is_missing()
    {
        await using var client = Watched(static request =>
        {
            if (request.Method == HttpMethod.Post) request.Method = HttpMethod.Patch;
        });
        Assert.All(await client.PutManyAsync(ManyPuts("no-bulk", 32, 1)), static outcome => Assert.NotNull(outcome.Result!.ETag));
    }

    [Fact]
    public async Task Endpoints_alone_lead_requests_to_the_first_home_replica()
    {
        var port = 0;
        await using var client = Watched(request =>
        {
            if (request.RequestUri!.AbsolutePath.Contains("/keys/", StringComparison.Ordinal)) port = request.RequestUri.Port;
        });
        await Eventually.TrueAsync(AreRoutedAsync, "requests reach their first home replicas");

        async Task<bool> AreRoutedAsync()
        {
            var misses = 0;
            for (var i = 0; i < 20; i++)
            {
                await client.GetAsync("learned", $"k{i}");
                var located = await cluster.Grains.GetGrain<IClusterGrain>(0).LocateAsync(("learned", $"k{i}"), CancellationToken.None);
                if (cluster.Urls[located.Replicas[0].Node].Port != port) misses++;
            }

            return misses == 0;
        }
    }

    [Fact]
    public async Task Endpoints_take_turns_if_the_ring_is_refused()
    {
        var ports = new List<int>();
        await using var client = Watched(request =>
        {
            if (request.RequestUri!.AbsolutePath == "/v1/cluster/ring") request.Method = HttpMethod.Patch;
            else ports.Add(request.RequestUri.Port);
        });
        for (var i = 0; i < 30; i++) await client.GetAsync("learned", "k");
        Assert.Equal([10, 10, 10], ports.CountBy(static port => port).Select(static each => each.Value));
    }

    private KvClient Watched(Action<HttpRequestMessage> note) =>
        cluster.Client(Way.Http, options => options with { CreateHttpHandler = () => new RecordingHandler(note) });

    private static KvPut[] ManyPuts(string bucket, int count, int bytes) =>
        [.. Enumerable.Range(0, count).Select(i => new KvPut((bucket, $"k{i}"), new byte[bytes]))];
}

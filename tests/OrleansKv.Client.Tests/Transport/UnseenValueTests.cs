using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using OrleansKv.Client.Fixtures;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Transport;

/// <summary>No request removes what its client has not seen, against a real cluster.</summary>
[Collection(ClientClusters.Name)]
public sealed class UnseenValueTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    private const int Writers = 8;
    private const int ItemsPerWriter = 300;

    /// <summary>So often a writer adds its item without having read, which leaves siblings to resolve.</summary>
    private const int BlindEvery = 5;

    private static readonly TimeSpan LongestRace = TimeSpan.FromSeconds(10);

    private readonly string _bucket = "b-" + Guid.NewGuid().ToString("N");

    public static TheoryData<Way> Ways => [Way.Http, Way.Orleans];

    [Theory]
    [MemberData(nameof(Ways))]
    [Trait("Part", "long")]
    public async Task Eight_writers_who_resolve_and_write_on_condition_lose_no_acknowledged_item(Way way)
    {
        await using var client = cluster.Client(way);
        var acknowledged = new ConcurrentBag<string>();
        var started = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(WriteAsync));

        var left = (await client.GetAsync(_bucket, "list", new KvGetOptions { Resolver = Union })).Value!;
        var lost = acknowledged.Except(Items(left)).ToList();
        Assert.True(acknowledged.Count > Writers, $"Only {acknowledged.Count} items were acknowledged.");
        Assert.True(lost.Count == 0, $"{lost.Count} of {acknowledged.Count} acknowledged items were lost: {string.Join(", ", lost.Take(10))}");

        async Task WriteAsync(int writer)
        {
            for (var i = 0; i < ItemsPerWriter && Stopwatch.GetElapsedTime(started) < LongestRace; i++)
            {
                if (await AddAsync(client, $"{writer}-{i}", isBlind: i % BlindEvery == 0)) acknowledged.Add($"{writer}-{i}");
            }
        }
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_condition_on_the_tag_of_an_own_write_does_not_hold_beside_a_value_that_the_writer_has_not_seen(Way way)
    {
        await using var client = cluster.Client(way);
        await client.PutAsync(_bucket, "k", Bytes(["milk"]));
        var written = await client.PutAsync(_bucket, "k", Bytes(["bread"]));

        var refusal = await Assert.ThrowsAsync<KvException>(() => client.PutAsync(_bucket, "k", Bytes(["bread", "butter"]), new KvPutOptions { Condition = KvCondition.Matches(written.ETag!) }));

        Assert.Equal(KvCodes.PreconditionFailed, refusal.Code);
        Assert.Equal(["bread", "milk"], (await client.GetAsync(_bucket, "k")).Siblings.SelectMany(Items).Order());
    }

    [Fact]
    public async Task A_write_with_the_context_of_a_single_sibling_replaces_that_one_alone()
    {
        await using var client = cluster.Client(Way.Http);
        using var http = new HttpClient { BaseAddress = cluster.Urls.Values.First() };
        var path = $"/v1/buckets/{_bucket}/keys/k";
        await client.PutAsync(_bucket, "k", Bytes(["milk"]));
        await client.PutAsync(_bucket, "k", Bytes(["bread"]));
        using var list = await http.GetAsync(path);
        var id = (await list.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("siblings")[0].GetProperty("id").GetString();
        await client.PutAsync(_bucket, "k", Bytes(["butter"]));

        using var shown = await http.GetAsync($"{path}?sibling={id}");
        var item = await shown.Content.ReadAsStringAsync();
        await client.PutAsync(_bucket, "k", Bytes(["more", item]), new KvPutOptions { Context = shown.Headers.GetValues("X-Kv-Context").Single() });

        Assert.Equal(["bread", "butter", "milk", "more"], (await client.GetAsync(_bucket, "k")).Siblings.SelectMany(Items).Order());
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_bucket_with_keys_keeps_its_n(Way way)
    {
        await using var client = cluster.Client(way);
        await client.PutAsync(_bucket, "k", Bytes(["milk"]));
        var present = await client.GetBucketAsync(_bucket);

        var refusal = await Assert.ThrowsAsync<KvException>(() => client.PutBucketAsync(_bucket, present with { N = 1 }));

        Assert.Equal((409, KvCodes.BucketInUse), (refusal.Status, refusal.Code));
        Assert.Equal(present, await client.GetBucketAsync(_bucket));
    }

    /// <summary>False when the condition did not hold.</summary>
    private async Task<bool> AddAsync(KvClient client, string item, bool isBlind)
    {
        var read = isBlind ? null : await client.GetAsync(_bucket, "list", new KvGetOptions { Resolver = Union });
        var condition = read is null ? null : read.ETag is { } tag ? KvCondition.Matches(tag) : KvCondition.Absent;
        try
        {
            await client.PutAsync(_bucket, "list", Bytes(read is { IsFound: true } ? [.. Items(read.Value!), item] : [item]), new KvPutOptions { Condition = condition });
            return true;
        }
        catch (KvException refusal) when (refusal.Code == KvCodes.PreconditionFailed)
        {
            return false;
        }
    }

    private static ValueTask<KvResolution?> Union(ObjectKey key, KvGetResult read, CancellationToken cancellationToken) =>
        new(new KvResolution(Bytes(read.Siblings.SelectMany(Items).Distinct())));

    private static string[] Items(KvValue value) => Encoding.UTF8.GetString(value.Bytes.Span).Split(' ');

    private static byte[] Bytes(IEnumerable<string> items) => Encoding.UTF8.GetBytes(string.Join(' ', items));
}

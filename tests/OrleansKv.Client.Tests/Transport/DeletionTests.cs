using System.Net;
using System.Text;
using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Transport;

/// <summary>Deletions of many keys in a real cluster.</summary>
[Collection(ClientClusters.Name)]
public sealed class DeletionTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    private static readonly byte[] Value = [1];

    private readonly string _bucket = "b-" + Guid.NewGuid().ToString("N");

    [Theory]
    [InlineData(Way.Http)]
    [InlineData(Way.Orleans)]
    public async Task A_prefix_takes_only_its_keys_and_emptying_keeps_the_properties(Way way)
    {
        await using var client = cluster.Client(way);
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Conflict = KvConflict.LastWriteWins });
        foreach (var key in new[] { "ä +/", "ä +/1", "ä +", "Ä +/1" }) await client.PutAsync(_bucket, key, Value);
        foreach (var bad in new[] { "", null!, new string('x', 1025) })
            Assert.Equal(400, (await Assert.ThrowsAsync<KvException>(() => client.DeletePrefixAsync(_bucket, bad))).Status);
        await client.DeletePrefixAsync(_bucket, new string('x', 1024));

        var done = await client.DeletePrefixAsync(_bucket, "ä +/");
        Assert.Equal((KvDeletionScope.Prefix, "ä +/", KvDeletionState.Done, 100), (done.Scope, done.Prefix, done.State, done.Percent));
        Assert.Equal(["Ä +/1", "ä +"], await client.ListKeysAsync(_bucket).Order(StringComparer.Ordinal).ToListAsync());

        await client.EmptyBucketAsync(_bucket);
        await client.PutAsync(_bucket, "ä +/1", Value);
        Assert.Equal(["ä +/1"], await client.ListKeysAsync(_bucket).ToListAsync());
        Assert.Equal(KvConflict.LastWriteWins, (await client.GetBucketAsync(_bucket)).Conflict);
        Assert.Equal(done.Id, (await client.ListDeletionsAsync(_bucket))[1].Id);
    }

    [Theory]
    [InlineData(Way.Http)]
    [InlineData(Way.Orleans)]
    public async Task A_dropped_name_can_be_made_again_with_another_type(Way way)
    {
        await using var client = cluster.Client(way);
        var defaults = await client.GetBucketAsync(_bucket);
        await client.PutBucketAsync(_bucket, defaults with { N = 2, Conflict = KvConflict.Merge, Type = KvDataType.Counter });
        await client.IncrementAsync(_bucket, "k", 5);
        await client.DropBucketAsync(_bucket);
        Assert.Equal(defaults, await client.GetBucketAsync(_bucket));
        Assert.DoesNotContain(_bucket, await client.ListBucketsAsync().ToListAsync());

        await client.PutBucketAsync(_bucket, defaults with { Consistency = Consistency.Linearizable });
        var first = await client.PutAsync(_bucket, "k", Value);
        await client.DropBucketAsync(_bucket);
        Assert.DoesNotContain(_bucket, await client.ListBucketsAsync().ToListAsync());
        Assert.Null((await client.GetAsync(_bucket, "k")).Value);
        Assert.True((await client.PutAsync(_bucket, "k", Value)).Revision > first.Revision);
    }

    [Theory]
    [InlineData("guarded/deletions", "{}")]
    [InlineData("guarded/deletions", """{"scope":"prefix"}""")]
    [InlineData("guarded/deletions", """{"scope":"prefix","prefix":""}""")]
    [InlineData("guarded/deletions", """{"scope":"keys","prefix":"a"}""")]
    [InlineData("guarded/deletions", """{"scope":"keys","prefix":null}""")]
    [InlineData("guarded/deletions", """{"scope":"keys","prefx":"a"}""")]
    [InlineData("guarded/deletions?prefix=a", """{"scope":"keys"}""")]
    [InlineData("%24buckets/deletions", """{"scope":"keys"}""")]
    public async Task An_unclear_request_or_a_reserved_bucket_is_refused(string path, string body)
    {
        using var http = new HttpClient { BaseAddress = cluster.Urls.Values.First() };
        using var answer = await http.PostAsync($"/v1/buckets/{path}", new StringContent(body, Encoding.UTF8, "application/json"));
        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Equal("""{"deletions":[]}""", await http.GetStringAsync("/v1/buckets/guarded/deletions"));
    }
}

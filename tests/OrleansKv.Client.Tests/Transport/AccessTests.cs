using System.Net.Http.Json;
using OrleansKv.Access;
using OrleansKv.Client.Fixtures;

namespace OrleansKv.Client.Transport;

[Collection(ClientClusters.Name)]
public sealed class AccessTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    [Fact]
    public async Task The_key_goes_with_requests_on_both_ways_and_what_is_refused_is_told_alike()
    {
        var root = await AddAsync("root", new AccessGrant(null, AccessRights.Administer), new AccessGrant("b", AccessRights.Write));
        var reader = await AddAsync("reader", new AccessGrant("b", AccessRights.Read));
        var lister = await AddAsync("lister", new AccessGrant("b", AccessRights.List));
        foreach (var way in Enum.GetValues<Way>())
        {
            await using var nobody = cluster.Client(way);
            // A front door that has been asked without a key a moment ago notices within a second.
            await Eventually.TrueAsync(async () => await TryAsync(nobody) == (401, KvCodes.Unauthorized), "a key is needed");
            await using var writes = cluster.Client(way, options => options with { AccessKey = root });
            Assert.Null(await TryAsync(writes));
            await using var reads = cluster.Client(way, options => options with { AccessKey = reader });
            Assert.True((await reads.GetAsync("b", "k")).IsFound);
            Assert.Equal((403, KvCodes.Forbidden), await TryAsync(reads));
            await using var lists = cluster.Client(way, options => options with { AccessKey = lister });
            Assert.Equal(["k"], (await lists.ListKeysPageAsync("b")).Items);
            Assert.Equal(403, (await Assert.ThrowsAsync<KvException>(() => lists.ListValuesPageAsync("b"))).Status);
        }

        using var http = new HttpClient { BaseAddress = cluster.Urls["Silo_0"] };
        Assert.Equal((200, """{"results":[{"status":204}]}"""), await BulkAsync(root, "b", ifAbsent: false));
        Assert.Equal(403, (await BulkAsync(root, "b", ifAbsent: true)).Status);
        Assert.Equal(403, (await BulkAsync(root, "other", ifAbsent: false)).Status);
        Assert.Equal(403, (await BulkAsync(reader, "b", ifAbsent: false)).Status);

        async Task<(int Status, string Body)> BulkAsync(string key, string bucket, bool ifAbsent)
        {
            http.DefaultRequestHeaders.Authorization = new("Bearer", key);
            var puts = new[] { new { key = "k", value = "", ifAbsent } };
            using var response = await http.PostAsJsonAsync($"/v1/buckets/{bucket}/keys", new { puts });
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }
    }

    private static async Task<(int Status, string Code)?> TryAsync(KvClient client) =>
        await Record.ExceptionAsync(() => client.PutAsync("b", "k", "v"u8.ToArray())) switch
        {
            null => null,
            KvException refused => (refused.Status, refused.Code),
            var other => throw other,
        };

    private async Task<string> AddAsync(string name, params AccessGrant[] grants)
    {
        var text = AccessKeyText.Create();
        var key = new AccessKey(AccessKeyText.IdOf(text), name, AccessKeyText.HashOf(text), DateTimeOffset.UtcNow, null, [.. grants]);
        Assert.Null((await cluster.GrainsOf("Silo_0").GetGrain<IAccessGrain>(0).AddAsync(key)).Refusal);
        return text;
    }
}

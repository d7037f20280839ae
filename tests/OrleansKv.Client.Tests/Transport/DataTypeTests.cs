using System.Text;
using System.Text.Json;
using OrleansKv.Client.Fixtures;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Transport;

/// <summary>Values that merge by themselves in a real cluster: the same over HTTP and through Orleans.</summary>
[Collection(ClientClusters.Name)]
public sealed class DataTypeTests(ClientCluster cluster) : IClassFixture<ClientCluster>
{
    private readonly string _bucket = "b-" + Guid.NewGuid().ToString("N");

    public static TheoryData<Way> Ways => [Way.Http, Way.Orleans];

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_bucket_keeps_its_type(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Map);
        await using var other = cluster.Client(way == Way.Http ? Way.Orleans : Way.Http);
        foreach (var reader in new[] { client, other })
        {
            var bucket = await reader.GetBucketAsync(_bucket);
            Assert.Equal((KvConflict.Merge, KvDataType.Map), (bucket.Conflict, bucket.Type));
            Assert.Equal(bucket, await reader.PutBucketAsync(_bucket, bucket));
        }
        var wrong = await client.GetBucketAsync(_bucket) with { Conflict = KvConflict.Siblings };
        await RefusedAsync("merge", () => client.PutBucketAsync("new", wrong));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_counter_counts_what_all_add(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Counter);
        Assert.Equal(0, await client.GetCounterAsync(_bucket, "k"));
        await Task.WhenAll(Enumerable.Range(1, 20).Select(i => client.IncrementAsync(_bucket, "k", i)));
        Assert.Equal(210, await client.GetCounterAsync(_bucket, "k"));
        Assert.Equal(200, await client.IncrementAndGetAsync(_bucket, "k", -10));
        var read = await client.GetAsync(_bucket, "k");
        Assert.Equal(
            ("200", "application/json", null), (Encoding.UTF8.GetString(read.Value!.Bytes.Span), read.Value.ContentType, read.Context));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task An_operation_that_is_sent_again_under_its_name_counts_once(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Counter);
        var order = new KvUpdateOptions { Id = "order-7" };
        for (var i = 0; i < 3; i++) await client.IncrementAsync(_bucket, "k", 5, order);
        await using var other = cluster.Client(way == Way.Http ? Way.Orleans : Way.Http);
        await other.IncrementAsync(_bucket, "k", 5, order);
        Assert.Equal(5, await client.GetCounterAsync(_bucket, "k"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_set_has_what_was_added_and_not_removed(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Set);
        Assert.Empty(await client.GetSetAsync(_bucket, "k"));
        await client.AddAsync(_bucket, "k", ["milk", "bread", "é/\"", "milk"]);
        await client.RemoveAsync(_bucket, "k", ["bread", "tea"]);
        Assert.Equal(["milk", "é/\""], (await client.GetSetAsync(_bucket, "k")).Order(StringComparer.Ordinal));
        Assert.Null((await client.RemoveAsync(_bucket, "k", ["milk", "é/\""], new KvUpdateOptions { ReturnValue = true })).Json);
        Assert.False((await client.GetAsync(_bucket, "k")).IsFound);
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_register_has_what_was_assigned_last(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Register);
        await client.AssignAsync(_bucket, "k", "blue");
        await client.AssignAsync(_bucket, "k", ["a", "\"+é"], TestJson.Default.StringArray);
        Assert.Equal(["a", "\"+é"], (await client.GetJsonAsync(_bucket, "k", TestJson.Default.StringArray)).Value!);
        Assert.Equal("""["a","\"+é"]""", Encoding.UTF8.GetString((await client.GetAsync(_bucket, "k")).Value!.Bytes.Span));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_map_has_fields_of_all_types(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Map);
        await client.UpdateMapAsync(_bucket, "k", static map => map
            .Increment("visits", 5).Add("tags", "a", "b").Assign("color", "blue")
            .UpdateMap("home", static home => home.Assign("city", "London").Increment("rooms", 3)));
        var changed = await client.UpdateMapAsync(
            _bucket, "k",
            static map => map
                .Increment("visits").Remove("tags", "a").RemoveField("color").UpdateMap("home", static home => home.RemoveField("rooms")),
            new KvUpdateOptions { ReturnValue = true });
        const string expected = """{"home":{"city":"London"},"tags":["b"],"visits":6}""";
        Assert.Equal(expected, Encoding.UTF8.GetString(changed.Json!.Value.Span));
        Assert.Equal(expected, Encoding.UTF8.GetString((await client.GetAsync(_bucket, "k")).Value!.Bytes.Span));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_deleted_value_begins_anew_and_what_would_write_it_as_a_whole_is_refused(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Counter);
        await client.IncrementAsync(_bucket, "k", 5);
        var read = await client.GetAsync(_bucket, "k");
        await RefusedAsync("operations", () => client.PutAsync(_bucket, "k", "7"u8.ToArray()));
        var unchanged = new KvDeleteOptions { Condition = KvCondition.Matches(read.ETag!) };
        await RefusedAsync("condition", () => client.DeleteAsync(_bucket, "k", unchanged));
        await RefusedAsync("", () => client.TouchAsync(_bucket, "k", TimeSpan.FromHours(1)));
        await RefusedAsync("counter", () => client.AddAsync(_bucket, "k", ["a"]));
        await client.DeleteAsync(_bucket, "k");
        Assert.False((await client.GetAsync(_bucket, "k")).IsFound);
        Assert.Equal(2, await client.IncrementAndGetAsync(_bucket, "k", 2));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Keys_are_listed_and_a_bucket_without_a_type_takes_no_operations(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Set);
        foreach (var key in new[] { "a", "a/b", "é" }) await client.AddAsync(_bucket, key, ["x", "y"]);
        var keys = new List<string>();
        await foreach (var key in client.ListKeysAsync(_bucket)) keys.Add(key);
        Assert.Equal(["a", "a/b", "é"], keys.Order(StringComparer.Ordinal));
        await RefusedAsync("type", () => client.IncrementAsync("plain", "k"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task The_first_increment_with_a_ttl_sets_the_expiry(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Counter);
        var (atomic, hour) = (_bucket + "-l", new KvUpdateOptions { Ttl = TimeSpan.FromHours(1), ReturnValue = true });
        await client.PutBucketAsync(atomic, await client.GetBucketAsync(atomic) with { Consistency = KvConsistency.Linearizable });
        foreach (var bucket in new[] { _bucket, atomic })
        {
            var first = await client.IncrementAsync(bucket, "k", 1, hour);
            Assert.Equal(2, await client.IncrementAndGetAsync(bucket, "k", 1, hour with { Ttl = TimeSpan.FromDays(1) }));
            var read = await client.GetAsync(bucket, "k");
            Assert.InRange((read.Value!.ExpiresAt - read.ReadAt)!.Value.TotalMinutes, 55, 60);
            Assert.Equal(bucket == atomic ? null : read.Value.ExpiresAt, first.ExpiresAt);
            await client.IncrementAsync(bucket, "k", 1, hour with { Ttl = TimeSpan.FromDays(3_650) });
            await RefusedAsync("ttl must be", () => client.IncrementAsync(bucket, "k", 1, hour with { Ttl = TimeSpan.FromDays(3_651) }));
        }
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_set_is_counted_and_asked_for_an_element(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Set);
        Assert.Equal((0, false), (await client.CountAsync(_bucket, "k"), await client.ContainsAsync(_bucket, "k", "")));
        string[] elements = ["", "a+b &=%/é", "ab"];
        await client.AddAsync(_bucket, "k", [.. elements, "a"]);
        await client.RemoveAsync(_bucket, "k", ["a"]);
        foreach (var element in elements) Assert.True(await client.ContainsAsync(_bucket, "k", element));
        Assert.Equal((3, false), (await client.CountAsync(_bucket, "k"), await client.ContainsAsync(_bucket, "k", "a")));
        Assert.False(await client.ContainsAsync(_bucket, new string('k', 1_024), new string('x', 1_024)));
        await RefusedAsync("1024 bytes", () => client.ContainsAsync(_bucket, "k", new string('x', 1_025)));
        await RefusedAsync("only a map", () => client.GetFieldAsync(_bucket, "k", "f"));
        await RefusedAsync("no type", () => client.CountAsync("plain", "k"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task One_field_of_a_map_is_read(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Map);
        var inner = KvOperation.UpdateMap(static map => map.Add("tags", "x", "y"));
        await client.UpdateMapAsync(_bucket, "k", map => map.Increment("a", 5).Update("ab", inner));
        Assert.Equal(5, (await client.GetFieldAsync(_bucket, "k", "a"))?.GetInt32());
        Assert.Equal("""{"tags":["x","y"]}""", (await client.GetFieldAsync(_bucket, "k", "ab"))?.GetRawText());
        Assert.Null(await client.GetFieldAsync(_bucket, "k", "tags"));
        Assert.Equal(0, await client.GetCounterAsync(_bucket, "k", new KvGetOptions { Field = ["missing"] }));
        var tags = new KvGetOptions { Field = ["ab", "tags"] };
        Assert.Equal((2, true), (await client.CountAsync(_bucket, "k", tags), await client.ContainsAsync(_bucket, "k", "y", tags)));
        await RefusedAsync("for a set", () => client.CountAsync(_bucket, "k"));
        await RefusedAsync("NUL", () => client.GetFieldAsync(_bucket, "k", "ab\0mtags"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_set_is_read_in_pages_and_deleted_whole(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Set);
        Assert.Empty(await client.ListElementsAsync(_bucket, "k").ToListAsync());
        string[] elements = ["", "\u0001", "\uFFFD", "😀", .. Enumerable.Range(0, 4_500).Select(static i => $"a+b &{i}")];
        foreach (var some in elements.Chunk(1_000)) await client.AddAsync(_bucket, "k", some);
        Assert.Equal(elements.Order(StringComparer.Ordinal), await client.ListElementsAsync(_bucket, "k").ToListAsync());
        await RefusedAsync("is a set", async () => await client.ListFieldsAsync(_bucket, "k").ToListAsync());
        await RefusedAsync("no type", async () => await client.ListElementsAsync("plain", "k").ToListAsync());
        await RefusedAsync("limit must be", () => client.GetAsync(_bucket, "k", new() { Limit = 0 }));
        await client.DeleteAsync(_bucket, "k");
        Assert.Equal(0, await client.CountAsync(_bucket, "k"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_page_of_a_map_has_whole_fields(Way way)
    {
        await using var client = await ClientOfAsync(way, KvDataType.Map);
        string[] tags = [.. Enumerable.Range(1_000, 600).Select(static i => $"{i}")];
        await client.UpdateMapAsync(_bucket, "k", map => map.Increment("a", 5).Add("a\u0001", tags).Increment("b", 1));
        var page = await client.GetAsync(_bucket, "k", new() { Limit = 1, After = "a" });
        Assert.Equal(("a\u0001", 600), JsonSerializer.Deserialize<Dictionary<string, string[]>>(page.Value!.Bytes.Span)!
            .Select(static field => (field.Key, field.Value.Length)).Single());
        Assert.Equal(["a", "a\u0001", "b"], await client.ListFieldsAsync(_bucket, "k").Select(static field => field.Key).ToListAsync());
        Assert.Equal(tags, await client.ListElementsAsync(_bucket, "k", new() { Field = ["a\u0001"] }).ToListAsync());
        Assert.Empty(await client.ListFieldsAsync(_bucket, "k", new() { Field = ["missing"] }).ToListAsync());
    }

    private static async Task RefusedAsync(string reason, Func<Task> call)
    {
        var refusal = await Assert.ThrowsAsync<KvException>(call);
        Assert.Equal((400, KvCodes.InvalidArgument), (refusal.Status, refusal.Code));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    private async Task<KvClient> ClientOfAsync(Way way, DataType type)
    {
        var client = cluster.Client(way);
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Conflict = KvConflict.Merge, Type = type });
        return client;
    }
}

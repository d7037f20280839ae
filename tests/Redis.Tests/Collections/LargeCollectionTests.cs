using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using OrleansKv.Redis.Import;
using static OrleansKv.Redis.Collections.LargeKeys;

namespace OrleansKv.Redis.Collections;

/// <summary>Collections that are larger than a value, on three nodes of their own.</summary>
[Collection(RedisCluster.Name)]
public sealed class LargeCollectionTests : IAsyncLifetime
{
    private RedisCluster _cluster = null!;
    private RespClient _client = null!;

    private string Bucket => $"{_cluster.Url}/v1/buckets/redis-0";

    public async Task InitializeAsync() => _client = await (_cluster = await RedisCluster.StartAsync(3)).ConnectAsync();

    public async Task DisposeAsync()
    {
        _client.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Transactions_scripts_and_commands_on_several_keys_work_and_survive_a_node()
    {
        await _client.FillAsync("ZADD", "z");
        await _client.FillAsync("RPUSH", "q");
        Assert.Equal("+OK; :1; :12000", await _client.RunAsync("RENAME z y; COPY q r; ZUNIONSTORE u 2 y none"));
        await _cluster.Up.Cluster.KillAsync(_cluster.Up.Nodes[1]);

        using var other = await _cluster.ConnectAsync(2);
        await Eventually.TrueAsync(async () => await other.RunAsync("LLEN q; LLEN r; ZCARD y; ZCARD u") is var all
            && !all.Contains('-', StringComparison.Ordinal), "all keys have proposers");
        await other.ExpectAsync("ZRANGE", "y");
        await other.ExpectAsync("ZRANGE", "u");
        Assert.Equal(
            $"+OK; +QUEUED; +QUEUED; *2 $100 {NameOf(0)} :7000",
            await other.RunAsync($"MULTI; LMOVE q done LEFT RIGHT; ZRANK y {NameOf(7_000)}; EXEC"));
        const string Script = "return redis.call('ZADD', KEYS[1], -1, redis.call('LINDEX', KEYS[2], 5000)) + redis.call('LLEN', KEYS[2])";
        Assert.Equal(":12000\r\n", await other.CallAsync("EVAL", Script, "2", "y", "r"));
        Assert.Equal(":0\r\n", await other.CallAsync("EVAL", "return redis.call('ZRANK', KEYS[1], ARGV[1])", "1", "y", NameOf(5_000)));

        await _client.RunAsync("WATCH r");
        await other.RunAsync("LSET r 6000 other");
        Assert.Equal("+OK; +QUEUED; *-1; :5", await _client.RunAsync("MULTI; DEL r; EXEC; DBSIZE"));
        await _client.ExpectAsync("LRANGE", "q", Count - 1, from: 1);
    }

    [Fact]
    public async Task Commands_that_read_many_megabytes_get_more_time_and_run_once()
    {
        const int Many = 50_000;
        await _client.FillAsync("RPUSH", "q", Many);
        for (var node = 0; node < 3; node++)
        {
            using var client = await _cluster.ConnectAsync(node);
            await client.ExpectAsync("LRANGE", "q", Many);
        }

        var last = NameOf(Many - 1);
        Assert.Equal($":{Many + 1}; :2; :{Many - 1}", await _client.RunAsync($"RPUSH q {last}; LREM q 0 {last}; LLEN q"));
    }

    [Fact]
    public async Task The_space_returns_after_changes_a_delete_an_overwrite_and_an_expiry()
    {
        foreach (var key in (string[])["a", "b", "c", "d"]) await _client.FillAsync("SADD", key);
        await _cluster.AwaitBytesAsync(4 * Count * 150);
        Assert.Equal(4, (await _cluster.UsageAsync()).Keys);
        await _client.RunAsync("DEL a; SET b text; PEXPIRE c 1");
        await _cluster.AwaitBytesAsync(Count * 150);
        Assert.Equal($":{Count}; :2; *1 $1 d", await _client.RunAsync("SINTERCARD 1 d; DBSIZE; KEYS [^b]*"));
        await _client.RunAsync("FLUSHDB");
        await _cluster.AwaitBytesAsync(0);
    }

    [Fact]
    public async Task Other_doors_see_one_key_whose_value_has_the_small_form_while_that_fits()
    {
        await _client.FillAsync("RPUSH", "fits", 2_000);
        await _client.FillAsync("RPUSH", "large");
        using var read = await Http.GetAsync($"{Bucket}/keys/fits");
        var bytes = await read.Content.ReadAsByteArrayAsync();
        Assert.Equal(1 + (2_000 * 101), bytes.Length);
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, (await Http.GetAsync($"{Bucket}/keys/large")).StatusCode);
        var listed = await Http.GetFromJsonAsync<JsonNode>($"{Bucket}/keys?prefix=fits&values=page");
        Assert.Contains(listed!["entries"]![0]!["versions"]![0]!.AsObject(), field => $"{field.Value}" == Convert.ToBase64String(bytes));
        Assert.Equal(2, (await Http.GetFromJsonAsync<JsonNode>($"{Bucket}/keys"))!["keys"]!.AsArray().Count);

        // As an earlier release has stored it.
        using var copy = new ByteArrayContent(bytes) { Headers = { ContentType = read.Content.Headers.ContentType } };
        (await Http.PutAsync($"{Bucket}/keys/old", copy)).EnsureSuccessStatusCode();
        await _client.FillAsync("RPUSH", "old", Count - 2_000, from: 2_000);
        await _client.ExpectAsync("LRANGE", "old");
        var said = await ImportTarget.KvAsync(1, $"export redis-0 --url {_cluster.Url}");
        Assert.Contains("'large' is a Redis collection", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_quota_counts_the_pages_and_an_eviction_takes_only_as_many_keys_as_it_needs()
    {
        await ImportTarget.KvAsync(0, $"bucket redis-0 quota=6MB evict=true --url {_cluster.Url}");
        for (var key = 0; key < 8; key++)
        {
            await _client.FillAsync("RPUSH", $"k{key}", 1);
            await _client.RunAsync($"EXPIRE k{key} {1_000 + key}");
            await _client.FillAsync("RPUSH", $"k{key}", 9_999, from: 1);
        }

        await _cluster.AwaitBytesAsync(6_600_000);
        Assert.Equal(":0; :3", await _client.RunAsync("EXISTS k0; EXISTS k5 k6 k7"));
        await _client.ExpectAsync("LRANGE", "k7", 10_000);
    }
}

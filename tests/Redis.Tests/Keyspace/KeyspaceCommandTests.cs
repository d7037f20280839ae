using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis.Keyspace;

[Collection(RedisCluster.Name)]
public sealed class KeyspaceCommandTests(RedisCluster cluster) : IAsyncLifetime
{
    private RespClient[] _at = [];

    public async Task InitializeAsync()
    {
        _at = await Task.WhenAll(Enumerable.Range(0, 3).Select(cluster.ConnectAsync));
        Assert.Equal("+OK", await _at[0].RunAsync("FLUSHALL"));
    }

    public Task DisposeAsync()
    {
        foreach (var client in _at) client.Dispose();
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData("SCAN 0; KEYS *; DBSIZE; RANDOMKEY", "*2 $1 0 *0; *0; :0; $-1")]
    [InlineData("SET a 1; SCAN 0 COUNT 1; RANDOMKEY; SCAN 18446744073709551615", "+OK; *2 $1 0 *1 $1 a; $1 a; *2 $1 0 *0")]
    [InlineData("SET a 1; SADD b 1; SCAN 0 type SET; SCAN 0 MATCH [a]", "+OK; :1; *2 $1 0 *1 $1 b; *2 $1 0 *1 $1 a")]
    [InlineData("SET  1; KEYS *; SET \xff\0 1; KEYS ??; FLUSHDB async; DBSIZE", "+OK; *1 $0 ; +OK; *1 $2 \xff\0; +OK; :0")]
    [InlineData("SET a 1; SELECT 1; SET a 2; FLUSHDB; SELECT 0; DBSIZE", "+OK; +OK; +OK; +OK; +OK; :1")]
    [InlineData("SELECT 1; SET a 2; SELECT 0; FLUSHALL SYNC; SELECT 1; GET a", "+OK; +OK; +OK; +OK; +OK; $-1")]
    [InlineData("SET a 1; FLUSHALL now; FLUSHDB SYNC SYNC; DBSIZE", "+OK; -ERR syntax error; -ERR syntax error; :1")]
    [InlineData("SCAN 18446744073709551616; SCAN 0 COUNT 0; SCAN 0 MATCH", "-ERR invalid cursor; -ERR syntax error; -ERR syntax error")]
    public async Task Commands_on_a_database_reply_as_Redis_does(string commands, string replies) =>
        Assert.Equal(replies, await _at[0].RunAsync(commands));

    [Fact]
    public async Task A_cursor_moves_between_nodes_and_returns_each_lasting_key_once()
    {
        var keys = Enumerable.Range(100, 300).Select(static i => $"k{i}").ToList();
        await _at[0].RunAsync($"MSET {string.Join(" v ", keys)} v");
        var (found, cursor, page) = (new List<string>(), 0L, 0);
        do
        {
            var words = (await _at[page % 3].RunAsync($"SCAN {cursor}")).Split(' ');
            Assert.InRange(cursor = long.Parse(words[2]), 0, 1L << 52);
            found.AddRange(words.Where(static word => word[0] == 'k'));
            await _at[0].RunAsync($"SET new{++page} v; DEL {found[^1]}");
        }
        while (cursor != 0);

        Assert.Equal(keys, found.Order());
        Assert.InRange(page, 30, 60);
    }

    [Fact]
    public async Task Deleted_and_expired_keys_do_not_show()
    {
        await _at[0].RunAsync("SET kept v EX 3600; SET gone v; DEL gone; SET brief v PX 50");
        await Eventually.TrueAsync(async () => await _at[1].RunAsync("DBSIZE") == ":1", "the key has expired");
        Assert.Equal("*1 $4 kept; $4 kept", await _at[2].RunAsync("KEYS *; RANDOMKEY"));
    }

    [Fact]
    public async Task INFO_counts_the_keys_and_those_with_an_expiry()
    {
        await _at[0].RunAsync($"SET a 1 EX 3600; SET b 1 EX 3600; PERSIST b; SET c 1 PXAT {long.MaxValue}; SELECT 1; SADD d 1");
        Assert.EndsWith("Keyspace db0:keys=3,expires=2,avg_ttl=0 db1:keys=1,expires=0,avg_ttl=0 ", await _at[1].RunAsync("INFO keyspace"));
    }

    [Fact]
    public async Task A_flush_takes_every_earlier_write_and_no_later_one()
    {
        for (var round = 0; round < 30; round++)
        {
            Assert.Equal(":1; :1", await _at[round % 3].RunAsync($"INCR same; INCR own{round}"));
            Assert.Equal(":2; +OK", await _at[(round + 2) % 3].RunAsync("DBSIZE; FLUSHALL"));
        }
    }

    [Fact]
    public async Task Flushes_and_scans_create_no_bucket()
    {
        Assert.Equal("+OK; :0; *0; +OK", await _at[0].RunAsync("SELECT 13; DBSIZE; KEYS *; FLUSHDB"));
        using var http = new HttpClient();
        Assert.DoesNotContain("redis-13", await http.GetStringAsync($"{cluster.Url}/v1/buckets"));
    }

    [Fact]
    public async Task A_random_key_is_any_of_them()
    {
        await _at[0].RunAsync("MSET a 1 b 1 c 1");
        var seen = new HashSet<string>();
        while (seen.Count < 3) await Eventually.TrueAsync(async () => seen.Add(await _at[0].RunAsync("RANDOMKEY")), "another key comes");
        Assert.Equal(["$1 a", "$1 b", "$1 c"], seen.Order());
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task Keys_refuses_a_reply_over_the_limit_and_a_flush_takes_many_pages()
    {
        await using var own = await RedisCluster.StartAsync(1, static up => up with { Redis = new() { MaxOutputBytes = 2_048 * 64 } });
        using var client = await own.ConnectAsync();
        await client.RunAsync(string.Join("; ", Enumerable.Range(0, 2_048).Select(static i => $"SET {i:D32} v")));
        Assert.StartsWith("*2048 ", await client.RunAsync("KEYS *"));
        Assert.Equal(
            "+OK; -ERR The keys take more than 131072 bytes. Use SCAN.; :2049; +OK; :0",
            await client.RunAsync("SET more v; KEYS *; DBSIZE; FLUSHDB; DBSIZE"));
    }
}

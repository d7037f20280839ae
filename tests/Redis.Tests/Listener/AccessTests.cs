using OrleansKv.Access;
using OrleansKv.Audit;
using OrleansKv.Redis.Commands.Table;

namespace OrleansKv.Redis;

public sealed class AccessTests(AccessTests.Secured secured) : IClassFixture<AccessTests.Secured>
{
    private const string NoAuth = "-NOAUTH Authentication required.";
    private const AccessRights All = (AccessRights)31;

    private readonly RedisCluster _cluster = secured.Cluster;

    private IAccessGrain Keys => _cluster.Up.Cluster.EntryFrom(0)!.Grains.GetGrain<IAccessGrain>(0);

    [Fact]
    public async Task Without_a_key_only_AUTH_HELLO_QUIT_and_RESET_run()
    {
        using var client = await _cluster.ConnectAsync();
        foreach (var row in CommandTable.All.Where(static row => row.Name is not ("auth" or "quit" or "reset")))
        {
            var reply = await client.CallAsync([.. row.Name.Split('|').Concat(Enumerable.Repeat("1", 9)).Take(Math.Abs(row.Arity))]);
            Assert.Matches("^-.*(NOAUTH|not supported|wrong number|unknown subcommand)", reply);
        }

        var key = _cluster.Up.Key;
        Assert.Matches($"^-WRONGPASS .*; -WRONGPASS .*; {NoAuth}$", await client.RunAsync($"AUTH {key}x; HELLO 3 AUTH default x; PING"));
        Assert.Equal($"+OK; +PONG; +RESET; {NoAuth}; +OK", await client.RunAsync($"AUTH {key}; PING; RESET; PING; AUTH any {key}"));
        Assert.EndsWith("; :0; +RESET", await client.RunAsync($"RESET; HELLO 3 AUTH default {key}; EXISTS 0 1 2 3 4 5 6 7 8 9; RESET"));
        await client.SendAsync("*11\r\n");
        Assert.Equal("-ERR Protocol error: unauthenticated multibulk length\r\n", await client.ReadToEndAsync());
    }

    [Theory]
    [InlineData("GET a; MGET a b; WATCH a; SUBSCRIBE a; PSUBSCRIBE a", AccessRights.Read)]
    [InlineData("SET a 1; MSET a 1 b 2; PUBLISH c 1", AccessRights.Write)]
    [InlineData("INCR n; SET a 1 GET", AccessRights.Read | AccessRights.Write)]
    [InlineData("LMOVE from to LEFT LEFT", AccessRights.Read | AccessRights.Write | AccessRights.Delete)]
    [InlineData("DEL a b", AccessRights.Delete)]
    [InlineData("SCAN 0; KEYS *; DBSIZE; RANDOMKEY; PUBSUB CHANNELS", AccessRights.List)]
    [InlineData("EVAL redis.call('get','a') 0; EVAL_RO redis.call('ttl',KEYS[1]) 1 a", AccessRights.Read)]
    [InlineData("EVAL redis.call('set','a',1) 0; EVAL redis.call('publish','c',1) 0", AccessRights.Write)]
    [InlineData("EVAL redis.call('set','a',1)redis.call('del','a') 0", AccessRights.Write | AccessRights.Delete)]
    [InlineData("FLUSHDB", AccessRights.Administer | AccessRights.Delete)]
    public async Task A_command_needs_exactly_its_rights(string commands, AccessRights rights)
    {
        using var allowed = await ConnectAsync(await AddAsync("redis-0", rights));
        Assert.DoesNotMatch("(^|; )-", await allowed.RunAsync(commands));
        foreach (var missing in Enum.GetValues<AccessRights>().Where(right => (rights & right) != 0))
        {
            using var refused = await ConnectAsync(await AddAsync("redis-*", All & ~missing));
            Assert.All((await refused.RunAsync(commands)).Split("; "), static reply => Assert.StartsWith("-NOPERM", reply));
        }
    }

    [Fact]
    public async Task A_key_for_one_database_reaches_nothing_else()
    {
        using var client = await ConnectAsync(await AddAsync("redis-1", All));
        Assert.Equal("+OK; +OK", await client.RunAsync("SELECT 1; SET a 1"));
        var replies = await client.RunAsync("FLUSHALL; PUBLISH a b; SUBSCRIBE a; CLIENT LIST; CLIENT KILL ID 1; MOVE a 0; COPY a b DB 0");
        Assert.All(replies.Split("; "), static reply => Assert.StartsWith("-NOPERM", reply));
        Assert.Matches(@"QUEUED; -NOPERM .*; -EXECABORT", await client.RunAsync("MULTI; SELECT 0; GET a; EXEC"));
        Assert.EndsWith("# Keyspace db1:keys=1,expires=0,avg_ttl=0 ", await client.RunAsync("INFO keyspace"));
        using var other = await ConnectAsync(await AddAsync("redis-0", All));
        await Eventually.TrueAsync(async () => (await client.RunAsync("INFO")).Contains("db1:keys=1"), "a plain INFO has the count");
        Assert.DoesNotContain("db1:", await other.RunAsync("INFO; INFO keyspace"));
    }

    [Fact]
    public async Task A_script_reaches_only_the_databases_of_its_caller()
    {
        using RespClient client = await ConnectAsync(await AddAsync("redis-2", All)), none = await ConnectAsync(await AddAsync("b", All));
        Assert.Equal(":0; +OK", await client.RunAsync("EVAL redis.call('select',2)return(redis.call('del','a')) 0; SELECT 2"));
        const string Check = "return{redis.acl_check_cmd('set','a'),redis.acl_check_cmd('publish','a',1)}";
        Assert.Equal("*2 :1 $-1", await client.RunAsync($"EVAL {Check} 0"));
        var replies = await client.RunAsync("EVAL redis.call('select',0)redis.call('get','a') 0; SCRIPT FLUSH; SCRIPT KILL");
        replies += "; " + await none.RunAsync("EVAL return 0; SCRIPT LOAD return");
        Assert.All(replies.Split("; "), static reply => Assert.StartsWith("-NOPERM", reply));
    }

    [Fact]
    public async Task A_withdrawn_key_stops_at_once_on_open_connections()
    {
        var key = await AddAsync("*", All);
        using RespClient writer = await ConnectAsync(key), subscriber = await ConnectAsync(key);
        using var admin = await ConnectAsync(_cluster.Up.Key!);
        await writer.RunAsync("MULTI; SET late 1");
        await subscriber.RunAsync("SUBSCRIBE news");
        Assert.Null((await Keys.WithdrawAsync(AccessKeyText.IdOf(key))).Refusal);

        Assert.Matches($"^-EXECABORT .*; {NoAuth}$", await writer.RunAsync("EXEC; GET late"));
        Assert.EndsWith("; $-1", await admin.RunAsync("PUBLISH news secret; GET late"));
        Assert.Equal("", await subscriber.ReadToEndAsync());
    }

    [Theory]
    [InlineData("redis-9", AccessRights.Read | AccessRights.Write, 200)]
    [InlineData("redis-9", All & ~AccessRights.Read, 403)]
    [InlineData("redis-9", All & ~AccessRights.Write, 403)]
    [InlineData("redis-8", All, 403)]
    public async Task An_import_needs_to_read_and_write_its_database(string bucket, AccessRights rights, int status)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new("Bearer", await AddAsync(bucket, rights));
        const string body = """{"bucket":"redis-9","keys":[{"key":"k","value":""}]}""";
        using var content = new StringContent(body, null, "application/json");
        using var answer = await http.PostAsync($"{_cluster.Url}/v1/redis/keys", content);
        Assert.Equal(status, (int)answer.StatusCode);
    }

    [Fact]
    public async Task SLOWLOG_is_for_administrators_and_shows_keys_only_to_those_who_may_list_them()
    {
        var text = AccessKeyText.Create();
        var grant = new AccessGrant(null, AccessRights.Administer);
        await Keys.AddAsync(new(AccessKeyText.IdOf(text), "ops", AccessKeyText.HashOf(text), default, null, [grant]));
        using RespClient root = await ConnectAsync(_cluster.Up.Key!), ops = await ConnectAsync(text);
        using var user = await ConnectAsync(await AddAsync("*", All));
        await root.RunAsync("GET a");
        Assert.Equal("+OK; :0", await root.RunAsync("SLOWLOG RESET; SLOWLOG LEN"));
        // Requests that never end keep their shares for a quarter of a second, and the SET waits behind them.
        var admission = _cluster.Up.Cluster.Admission;
        await Eventually.TrueAsync(
            async () =>
            {
                var ahead = Enumerable.Range(0, 1_000).Select(_ => admission.Arrive(new("configured", null), "redis-0")).ToList();
                var turns = Task.WhenAll(ahead.Select(static each => each.WaitAsync(CancellationToken.None).AsTask()));
                Assert.Equal("+OK", await root.RunAsync("SET hidden value"));
                await turns;
                ahead.ForEach(static each => each.Dispose());
                return await root.RunAsync("SLOWLOG LEN") != ":0";
            },
            "a SET was slow");

        Assert.Matches(
            @"^\*1 \*6 :\d+ :\d+ :\d{6,} \*2 \$3 SET \$6 hidden \$11 127.0.0.1:0 \$10 configured$", await root.RunAsync("SLOWLOG GET 1"));
        Assert.Contains("*1 $3 SET $11", await ops.RunAsync("SLOWLOG GET -1"));
        Assert.Matches("^-NOPERM.*; -NOPERM.*; -NOPERM", await user.RunAsync("SLOWLOG GET; SLOWLOG LEN; SLOWLOG RESET"));
        Assert.Matches(@"^\*0; -ERR count should", await root.RunAsync("SLOWLOG GET 0; SLOWLOG GET -2"));
    }

    [Fact]
    public async Task FLUSHDB_is_audited_and_a_limit_applies_to_an_open_connection()
    {
        var text = await AddAsync("redis-5", All);
        var (id, grains) = (AccessKeyText.IdOf(text), _cluster.Up.Cluster.EntryFrom(0)!.Grains);
        using var client = await ConnectAsync(text);
        Assert.Matches(@"^\+OK; -ERR syntax.*; \+OK$", await client.RunAsync("SELECT 5; FLUSHDB NOW; FLUSHDB"));
        var entry = Assert.Single((await grains.GetGrain<IAuditGrain>(0).GetAuditAsync(500)).Entries, each => each.AccessKey == id);
        Assert.Equal(("127.0.0.1", "FLUSHDB: delete all keys of the bucket 'redis-5'"), (entry.Address, entry.Action));

        await grains.GetGrain<IKeyLimitsGrain>(0).SetLimitsAsync(id, new(1));
        Assert.Contains("-UNAVAILABLE", await client.RunAsync("GET a; GET a; GET a; GET a"));
    }

    [Fact]
    public async Task A_key_expires_on_an_open_connection()
    {
        using var client = await ConnectAsync(await AddAsync("*", All, DateTimeOffset.UtcNow.AddSeconds(4)));
        await Eventually.TrueAsync(async () => await client.RunAsync("PING") == NoAuth, "the key has expired");
    }

    private async Task<string> AddAsync(string buckets, AccessRights rights, DateTimeOffset? expiry = null)
    {
        var text = AccessKeyText.Create();
        var id = AccessKeyText.IdOf(text);
        Assert.Single((await Keys.AddAsync(new(id, id, AccessKeyText.HashOf(text), default, expiry, [new(buckets, rights)]))).Keys);
        return text;
    }

    private async Task<RespClient> ConnectAsync(string key)
    {
        var client = await _cluster.ConnectAsync();
        Assert.Equal("+OK", await client.RunAsync($"AUTH {key}"));
        return client;
    }

    public sealed class Secured : IAsyncLifetime
    {
        public RedisCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await RedisCluster.StartAsync(1, static up => up with { HasKeys = true });

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}

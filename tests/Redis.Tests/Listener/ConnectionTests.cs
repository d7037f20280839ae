using System.Net.Sockets;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Listener.Connections;

namespace OrleansKv.Redis;

[Collection(RedisCluster.Name)]
public sealed class ConnectionTests(RedisCluster cluster)
{
    private const string CrossSlot = "-CROSSSLOT Keys in request don't hash to the same slot";

    private readonly string _key = RedisCluster.NewKey();

    [Theory]
    [InlineData("PING; ECHO a; ROLE; WAIT 5 0; ACL WHOAMI", "+PONG; $1 a; *3 $6 master :0 *0; :1; $7 default")]
    [InlineData("CLIENT SETNAME a; CLIENT SETINFO lib-name b; CLIENT GETNAME; RESET; CLIENT GETNAME", "+OK; +OK; $1 a; +RESET; $-1")]
    [InlineData("CONFIG GET databas* none; HELLO 4", "*2 $9 databases $2 16; -NOPROTO unsupported protocol version")]
    [InlineData("HELLO 3 SETNAME n AUTH a b c; CLIENT GETNAME", "-WRONGPASS invalid username-password pair or user is disabled.; $1 n")]
    [InlineData("SET @ a; SELECT 15; GET @; SELECT 16; RESET; GET @", "+OK; +OK; $-1; -ERR DB index is out of range; +RESET; $1 a")]
    [InlineData("MSET @a 1 @b 2 @a 3; MGET @b @c @a; EXISTS @a @a @c; DEL @a @a @b @c", "+OK; *3 $1 2 $-1 $1 3; :2; :2")]
    [InlineData("MSET @a 1 @b; GET @a", "-ERR wrong number of arguments for 'mset' command; $-1")]
    [InlineData("MULTI; INCR @; PING; INCR @; EXEC; EXEC", "+OK; +QUEUED; +QUEUED; +QUEUED; *3 :1 +PONG :2; -ERR EXEC without MULTI")]
    [InlineData("MULTI; INCR @; DISCARD; MULTI; EXEC; GET @", "+OK; +QUEUED; +OK; +OK; *0; $-1")]
    [InlineData("MULTI; SELECT 15; INCR @; EXEC; GET @; SELECT 0; GET @", "+OK; +QUEUED; +QUEUED; *2 +OK :1; $1 1; +OK; $-1")]
    [InlineData("MULTI; DBSIZE; EXEC", $"+OK; +QUEUED; {CrossSlot}")]
    [InlineData("INCR @; WATCH @; GET @; MULTI; INCR @; EXEC", ":1; +OK; $1 1; +OK; +QUEUED; *1 :2")]
    [InlineData("WATCH @; INCR @; WATCH @; MULTI; PING; EXEC", "+OK; :1; +OK; +OK; +QUEUED; *-1")]
    [InlineData("WATCH @; INCR @; DEL @; MULTI; INCR @; EXEC", "+OK; :1; :1; +OK; +QUEUED; *-1")]
    [InlineData("WATCH @; INCR @; UNWATCH; MULTI; INCR @b; EXEC", "+OK; :1; +OK; +OK; +QUEUED; *1 :1")]
    [InlineData("SUBSCRIBE mode; PING; RESET; PING", "*3 $9 subscribe $4 mode :1; *2 $4 pong $0 ; +RESET; +PONG")]
    public async Task A_pipeline_gets_these_replies(string commands, string replies)
    {
        using var client = await cluster.ConnectAsync();
        Assert.Equal(replies, await client.RunAsync(commands.Replace("@", _key, StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("save '' MAXMEMORY-POLICY NoEviction", "+OK")]
    [InlineData("list-max-ziplist-size -2 zset-max-listpack-value ''", "+OK")]
    [InlineData("list-max-ziplist-size many", "-ERR CONFIG SET failed")]
    [InlineData("timeout 0 maxmemory 1", "-ERR 'config|set' is not supported for 'maxmemory'")]
    [InlineData("notify-keyspace-events KEA", "-ERR 'config|set' is not supported")]
    [InlineData("requirepass ''", "-ERR 'config|set' is not supported")]
    [InlineData("timeout 0 save", "-ERR syntax error")]
    public async Task CONFIG_SET_accepts_only_what_needs_no_change(string arguments, string reply)
    {
        using var client = await cluster.ConnectAsync();
        var before = await client.RunAsync("CONFIG GET *");
        await client.SendAsync($"CONFIG SET {arguments}\r\n");
        Assert.StartsWith(reply, await client.ReadAsync());
        Assert.Equal(before, await client.RunAsync("CONFIG GET *"));
    }

    [Fact]
    public async Task The_listener_runs_every_command_without_a_key()
    {
        foreach (var row in CommandTable.All.Where(static row => row.Kind == CommandKind.Server && !CommandGroups.IsKeyspace(row)))
        {
            using var client = await cluster.ConnectAsync();
            var reply = await client.CallAsync([.. row.Name.Split('|').Concat(Enumerable.Repeat("0", 4)).Take(Math.Abs(row.Arity))]);
            Assert.False(reply.Contains("log says why", StringComparison.Ordinal), row.Name);
        }
    }

    [Fact]
    public async Task HELLO_changes_the_protocol_of_later_replies_and_lets_a_subscriber_read_keys()
    {
        using var client = await cluster.ConnectAsync();
        var replies = await client.RunAsync($"GET {_key}; HELLO 3; GET {_key}; SUBSCRIBE {_key}; GET {_key}; HELLO 2; GET {_key}");
        Assert.Matches(@"^\$-1; %7 .*; _; >3 .*; _; \*14 .*; -ERR Can't execute 'get'", replies);
    }

    [Fact]
    public async Task Clients_of_different_nodes_lose_no_update_with_WATCH()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(async node =>
        {
            using var client = await cluster.ConnectAsync(node);
            for (var done = 0; done < 10;)
            {
                var length = int.Parse((await client.RunAsync($"WATCH {_key}; STRLEN {_key}")).Split(':')[1]);
                if (await client.RunAsync($"MULTI; SET {_key} {new string('x', length + 1)}; EXEC") != "+OK; +QUEUED; *-1") done++;
            }
        }));
        using var reader = await cluster.ConnectAsync();
        Assert.Equal(":30", await reader.RunAsync($"STRLEN {_key}"));
    }

    [Fact]
    public async Task A_long_pipeline_that_is_written_before_any_read_and_then_half_closed_is_answered_in_order()
    {
        using var client = await cluster.ConnectAsync();
        var (numbers, filler) = (Enumerable.Range(0, 10_000), new string('x', 6_000));
        await client.SendAsync(string.Concat(numbers.Select(i => $"INCR {_key}{i % 4}\r\nECHO {filler}\r\n")));
        client.Socket.Shutdown(SocketShutdown.Send);
        Assert.Equal(string.Concat(numbers.Select(i => $":{1 + (i / 4)}\r\n$6000\r\n{filler}\r\n")), await client.ReadToEndAsync());
    }

    [Fact]
    public async Task Commands_run_although_their_client_has_closed()
    {
        using (var leaver = await cluster.ConnectAsync()) await leaver.SendAsync($"INCR {_key}\r\nWAIT 0 0\r\nINCR {_key}\r\n");
        using var client = await cluster.ConnectAsync();
        await Eventually.TrueAsync(async () => await client.RunAsync($"GET {_key}") == "$1 2", "both have run");
    }

    [Theory]
    [InlineData("SET @ HTTP/1.1\r\nHost: a\r\n\r\n", "")]
    [InlineData("GET @\r\n*x\r\n", "$-1\r\n-ERR Protocol error: invalid multibulk length\r\n")]
    [InlineData("GET @\r\nQUIT\r\n", "$-1\r\n+OK\r\n")]
    [InlineData("CLIENT REPLY SKIP\nGET @\nPING\nCLIENT REPLY OFF\nPING\nCLIENT REPLY ON\nQUIT\n", "+PONG\r\n+OK\r\n+OK\r\n")]
    [InlineData("CLIENT REPLY SKIP\nRESET\nPING\nCLIENT REPLY OFF\nRESET\nQUIT\n", "+PONG\r\n+RESET\r\n+OK\r\n")]
    public async Task Nothing_runs_after_what_closes_the_connection(string input, string replies)
    {
        using RespClient client = await cluster.ConnectAsync(), other = await cluster.ConnectAsync();
        await client.SendAsync($"{input}SET @ 1\r\n".Replace("@", _key, StringComparison.Ordinal));
        Assert.Equal(replies, await client.ReadToEndAsync());
        Assert.Equal("$-1", await other.RunAsync($"GET {_key}"));
    }

    [Fact]
    public async Task A_value_or_key_over_the_limit_fails_alone_and_changes_nothing()
    {
        using var client = await cluster.ConnectAsync();
        var (value, name) = (new string('v', 1 << 20), _key.PadRight(1_024, 'k'));
        Assert.Equal("+OK", await client.RunAsync($"SET {name} {value}"));
        Assert.StartsWith("-ERR value exceeds", await client.RunAsync($"SET {name} {value}v"));
        Assert.StartsWith("-ERR value exceeds", await client.RunAsync($"MSET {name} a b {value}v"));
        Assert.StartsWith("-ERR the key", await client.RunAsync($"MSET {name} a {name}k b"));
        Assert.Equal(":1048576; :1", await client.RunAsync($"STRLEN {name}; DEL {name}"));
    }

    [Fact]
    public async Task Hot_keys_include_those_of_Redis_commands()
    {
        using var client = await cluster.ConnectAsync();
        using var http = new HttpClient();
        await Eventually.TrueAsync(
            async () =>
            {
                var hot = http.GetStringAsync($"{cluster.Url}/v1/cluster/hot?seconds=1");
                while (!hot.IsCompleted) await client.CallAsync("GET", _key);
                return (await hot).Contains(_key, StringComparison.Ordinal);
            },
            "the key is shown");
    }

    [Fact]
    public async Task A_client_is_listed_and_killed()
    {
        using RespClient client = await cluster.ConnectAsync(), other = await cluster.ConnectAsync();
        var id = (await other.RunAsync($"CLIENT SETNAME {_key}; CLIENT ID")).Split(':')[1];
        Assert.Matches($@"id={id} .* name={_key} .* cmd=client\|id ", await client.RunAsync("CLIENT LIST"));
        Assert.Equal(":1; :0", await client.RunAsync($"CLIENT KILL ID {id}; CLIENT KILL ID {id}"));
        Assert.Equal("", await other.ReadToEndAsync());
    }

    [Fact]
    public async Task KEYS_sees_the_writes_before_it_and_none_after_it()
    {
        using var client = await cluster.ConnectAsync();
        Assert.Equal($"+OK; *1 $32 {_key}; :1; *0", await client.RunAsync($"SET {_key} 1; KEYS {_key}*; DEL {_key}; KEYS {_key}*"));
    }
}

using System.Net.Http.Json;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Primitives.Replication;
using OrleansKv.Redis.Commands.Scripts;
using OrleansKv.Redis.Commands.Values;
using OrleansKv.Redis.Listener;
using OrleansKv.Replication;

namespace OrleansKv.Redis;

// Scripts have tabs for spaces, because RunAsync splits at those.
[Collection(RedisCluster.Name)]
public sealed class EvalTests(RedisCluster cluster)
{
    private const string Add =
        "local\tn=(redis.call('get',KEYS[1])or(0))+1\tfor\ti=1,0+ARGV[1]do\tend\tredis.call('set',KEYS[1],n)return(n)";
    private const string Endless = "while(true)do\tend";

    private readonly string _key = RedisCluster.NewKey();

    [Fact]
    public async Task Short_and_longer_scripts_from_all_nodes_count_exactly()
    {
        var calls = string.Join("; ", Enumerable.Repeat($"EVAL {Add} 1 {_key} 0; INCR {_key}", 12));
        var replies = await Task.WhenAll(Enumerable.Range(0, 12).Select(async number =>
        {
            using var client = await cluster.ConnectAsync(number % 3);
            return (await client.RunAsync($"{calls}; EVAL {Add} 1 {_key} {number % 2 * 200_000}")).Split("; ");
        }));
        Assert.Equal(Enumerable.Range(1, 300).Select(static n => $":{n}").Order(), replies.SelectMany(static some => some).Order());
    }

    [Fact]
    public async Task A_long_script_takes_effect_and_publishes_once_and_a_stopped_one_never()
    {
        // On a busy machine, the long script may compute for longer than the default time-out allows.
        await using var own = await RedisCluster.StartAsync(3, static up => up with
        {
            Configure = static node => node with { Coordination = node.Coordination with { RequestTimeout = TimeSpan.FromSeconds(25) } },
        });
        using RespClient client = await own.ConnectAsync(), subscriber = await own.ConnectAsync(1);
        await subscriber.RunAsync($"SUBSCRIBE {_key}");
        const string Tell = "redis.call('publish',KEYS[1],redis.call('incr',KEYS[1]))";
        var replies = await client.RunAsync(
            $"INCR {_key}; EVAL {Tell}for\ti=1,4e6\tdo\tend 1 {_key}; EVAL {Tell}string.rep('x',2^30) 1 {_key}");
        Assert.Matches(@"^:1; \$-1; -ERR .* changed nothing.$", replies);
        Assert.Equal(":3; $-1", await client.RunAsync($"INCR {_key}; EVAL redis.call('publish',ARGV[1],'end') 0 {_key}"));
        Assert.EndsWith("\r\n2\r\n", await subscriber.ReadAsync());
        Assert.EndsWith("\r\nend\r\n", await subscriber.ReadAsync());
    }

    [Fact]
    public async Task A_script_may_compute_its_key_and_gets_a_new_time_at_each_call()
    {
        using var client = await cluster.ConnectAsync();
        const string Late = "for\ti=1,2e5\tdo\tend\treturn(redis.call('incr',KEYS[1]..math.random()))";
        Assert.Equal(":1", await client.RunAsync($"EVAL {Late} 1 {_key}"));
        var hits = Enumerable.Repeat($"EVAL redis.call('sadd',ARGV[1],table.concat(redis.call('time'))) 0 {_key}", 200);
        Assert.EndsWith("; :200", await client.RunAsync($"{string.Join("; ", hits)}; SCARD {_key}"));
    }

    [Fact]
    public async Task A_transaction_runs_the_script_that_it_loads_also_on_a_second_key()
    {
        using var client = await cluster.ConnectAsync();
        var script = $"{Add}--{_key}";
        Assert.EndsWith(" :1", await client.RunAsync($"MULTI; SCRIPT LOAD {script}; EVALSHA {NameOf(script)} 1 {_key} 0; EXEC"));
        Assert.EndsWith("*2 :1 :1; :1", await client.RunAsync($"MULTI; DEL {_key}; EVAL {Add} 1 {_key}2 0; EXEC; INCR {_key}"));
    }

    [Fact]
    public async Task Scripts_and_flushes_hold_at_other_nodes_at_once()
    {
        using RespClient one = await cluster.ConnectAsync(), other = await cluster.ConnectAsync(2);
        var (loaded, evaluated) = ($"return(1)--{_key}".PadRight(ScriptSource.MaxBytes, 'x'), $"return(2)--{_key}");
        var both = $"EVALSHA {NameOf(loaded)} 0; EVALSHA {NameOf(evaluated)} 0";
        await one.RunAsync($"SCRIPT LOAD {loaded}; EVAL {evaluated} 0");
        Assert.Equal(":1; :2", await other.RunAsync(both));
        Assert.Matches(@" exceeds .*; -ERR Error compiling .*; \+OK$", await one.RunAsync($"EVAL {loaded}x 0; EVAL ( 0; SCRIPT FLUSH"));
        Assert.Matches("^-NOSCRIPT .*; -NOSCRIPT", await other.RunAsync(both));
    }

    [Fact]
    public async Task SCRIPT_KILL_at_another_node_stops_a_script_that_has_written()
    {
        using RespClient client = await cluster.ConnectAsync(), other = await cluster.ConnectAsync(1);
        await Eventually.TrueAsync(
            async () =>
            {
                var reply = client.RunAsync($"EVAL redis.call('incr',KEYS[1]){Endless} 1 {_key}");
                while (!reply.IsCompleted) await other.RunAsync("SCRIPT KILL");
                return (await reply).Contains("killed by user");
            },
            "a script is killed before its limit");
        Assert.Equal(":0", await client.RunAsync($"EXISTS {_key}"));
    }

    [Fact]
    public async Task A_full_or_read_only_database_refuses_only_the_commands_that_it_must()
    {
        await using var own = await RedisCluster.StartAsync(1, static up => up with { Redis = new() { StrictOrder = false } });
        using var client = await own.ConnectAsync();
        using var http = new HttpClient();
        await client.RunAsync($"MSET a 1 lock 1 large {new string('x', 5_000)}; SADD s 1 2; SADD t 1");
        var quota = new { consistency = "linearizable", quota = 1_000 };
        (await http.PutAsJsonAsync($"{own.Url}/v1/buckets/redis-0", quota)).EnsureSuccessStatusCode();
        await Eventually.TrueAsync(async () => await client.RunAsync("SET a 1") != "+OK", "the quota holds");
        const string Calls = "EVAL redis.call('del','a')redis.call('set','a',2) 0; EVAL return(redis.call('get','a')) 0";
        Assert.Matches(@"^-OOM .*; \$1 1; :1; :4$", await client.RunAsync($"{Calls}; EVAL return(redis.call('del','lock')) 0; DBSIZE"));
        const string Caught = "EVAL redis.pcall('set','a',2)redis.call('del','a') 0";
        Assert.Matches(@"^-OOM .*; -OOM [^;]*; :1$", await client.RunAsync($"{Caught}; MULTI; DEL a; {Caught}; EXEC; EXISTS a"));
        const string Joint = "MSET a 2 b 2; EVAL redis.call('del','a')redis.call('set','b',2) 0; EVAL return(redis.call('mget','a','b')) 0";
        const string Release = "EVAL return(redis.call('srem','s',1)+redis.call('srem','t',1)) 0";
        Assert.Matches(@"^(-OOM .*){2}; \*2 \$1 1 \$-1; :2$", await client.RunAsync($"{Joint}; {Release}"));

        var table = own.Up.Cluster.EntryFrom(0)!.Services.GetRequiredService<ReplicationTable>();
        table.Learn(new() { Copies = [new BucketCopy("redis-0", 1, "g") { LinkId = "link" }] });
        Assert.Matches(@"^-NOTWRITABLE .*; \$1 1$", await client.RunAsync(Calls));
        Assert.Matches(
            @"; \*2 \$1 1 \$-1(; -NOTWRITABLE .*){2}$",
            await client.RunAsync($"{Joint}; DEL a s; EVAL redis.call('del','a','s') 0"));
    }

    [Theory]
    [InlineData(10_000, 1 << 20, -1), InlineData(1_000_000_000, 1 << 30, 1)]
    public void The_limits_are_validated(long steps, long bytes, int beyond)
    {
        var options = new RedisOptions { MaxScriptSteps = steps, MaxScriptMemoryBytes = bytes };
        options.Validate();
        Assert.Throws<ArgumentException>((options with { MaxScriptSteps = steps + beyond }).Validate);
        Assert.Throws<ArgumentException>((options with { MaxScriptMemoryBytes = bytes + beyond }).Validate);
    }

    private static string NameOf(string script) => ScriptSource.Sha1Of(Encoding.Latin1.GetBytes(script));
}

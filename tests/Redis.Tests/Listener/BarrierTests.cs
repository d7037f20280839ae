using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Redis.Listener;

namespace OrleansKv.Redis;

/// <summary>A short pipeline is one TCP segment, so it cannot have a gap. Longer ones go to a node that waits a minute for one.</summary>
public sealed class BarrierTests(BarrierTests.Nodes nodes) : IClassFixture<BarrierTests.Nodes>
{
    private const string TooLarge = "SETRANGE @data 2000000 x";

    private readonly string _key = RedisCluster.NewKey();

    [Theory]
    [InlineData(TooLarge)]
    [InlineData("SET @data")]
    [InlineData("SET @data x; LPUSH @data y")]
    [InlineData("MSET @data 1 @more")]
    [InlineData("RENAME @draft @data")]
    [InlineData("XADD @data * a b")]
    [InlineData("HSETEX @data FIELDS 1 a b")]
    [InlineData("FLUSHDB never")]
    [InlineData("PUBLISH @data")]
    [InlineData("EVAL error('no') 1 @data")]
    [InlineData("EVALSHA 0000000000000000000000000000000000000000 1 @data; EVAL return(1) 1 @data")]
    [InlineData("MULTI; SET @data 1; DBSIZE; EXEC")]
    [InlineData($"MULTI; SET @more 1; {TooLarge}; EXEC")]
    [InlineData($"MULTI; APPEND @data x; GET @data; {TooLarge}; EXEC")]
    [InlineData($"MULTI; PING; {TooLarge}; EXEC")]
    [InlineData($"{TooLarge}; SET @more 1; SELECT 1; RESET")]
    public async Task A_failed_write_fails_the_next_barrier_once_whether_or_not_its_error_was_read(string write)
    {
        using var client = await nodes.Free.ConnectAsync();
        const string Rest = "WAIT 0 0; SET @ready 1; EXISTS @ready";
        Assert.EndsWith("-BARRIER -BARRIER :0", await RunAsync(client, $"{write}; {Rest}"));
        await RunAsync(client, write);
        Assert.Equal("-BARRIER -BARRIER :0", await RunAsync(client, Rest));
        Assert.Equal(":0 +OK :1", await RunAsync(client, Rest));
    }

    [Theory]
    [InlineData("SET @data x; LLEN @data; GET; EVAL_RO error('no') 1 @data")]
    [InlineData("CLIENT MAINT_NOTIFICATIONS on; CLIENT TRACKING on; SENTINEL masters; CLUSTER nodes; MODULE list")]
    [InlineData("SET @data 1 XX; WATCH @data; INCR @data; MULTI; INCR @data; EXEC")]
    [InlineData("SET @data -1\r\n-ERR; MULTI; GETDEL @data; EXEC")]
    public async Task Failed_reads_and_unmet_conditions_are_no_failed_writes(string commands)
    {
        using var client = await nodes.Free.ConnectAsync();
        Assert.EndsWith(":0 +OK", await RunAsync(client, $"{commands}; WAIT 0 0; SET @ready 1"));
    }

    [Fact]
    public async Task A_script_call_that_is_repeated_after_NOSCRIPT_has_not_failed()
    {
        using var client = await nodes.Free.ConnectAsync();
        var script = $"return(1)--{_key}";
        var sha = Convert.ToHexStringLower(SHA1.HashData(Encoding.ASCII.GetBytes(script)));
        Assert.Equal("-NOSCRIPT :1 :0", await RunAsync(client, $"EVALSHA {sha} 1 @data; EVAL {script} 1 @data; WAIT 0 0"));
    }

    [Theory]
    [InlineData("WAIT 0 0; MSET @kept 2 @b 2; DEL @kept @b; FLUSHALL; PUBLISH a b", "-BARRIER -BARRIER -BARRIER -BARRIER -BARRIER")]
    [InlineData("WAIT 0 0; EVAL redis.call('del',KEYS[1]) 1 @kept; EVAL_RO return(7) 1 @kept", "-BARRIER -BARRIER :7")]
    [InlineData("WAIT 0 0; MULTI; DEL @kept; EXEC; PING", "-BARRIER +OK -BARRIER -EXECABORT +PONG")]
    [InlineData("WAIT 0 0; WAIT 0 0; RESET; WAIT 0 0; DEL @kept", "-BARRIER -BARRIER +RESET -BARRIER -BARRIER")]
    [InlineData("MULTI; DEL @kept; WAIT 0 0; EXEC", "+OK +QUEUED -BARRIER -EXECABORT")]
    [InlineData("WAIT 1 1; DEL @kept", "-BARRIER -BARRIER")]
    [InlineData("WAIT; DEL @kept", "-BARRIER -BARRIER")]
    [InlineData("WAITAOF 1 0 0; DEL @kept", "-BARRIER -BARRIER")]
    public async Task No_kind_of_write_runs_behind_a_failed_barrier(string commands, string replies)
    {
        using var client = await nodes.Free.ConnectAsync();
        Assert.Equal($":1 -ERR {replies}", await RunAsync(client, $"INCR @kept; {TooLarge}; {commands}"));
        Assert.Equal(":0 :2", await RunAsync(client, "WAIT 0 0; INCR @kept"));
    }

    [Fact]
    public async Task A_barrier_in_a_transaction_holds_across_a_gap()
    {
        using var client = await nodes.Free.ConnectAsync();
        Assert.Equal("-ERR +OK -BARRIER", await RunAsync(client, $"{TooLarge}; MULTI; WAIT 0 0"));
        Assert.Equal("+QUEUED -EXECABORT :0", await RunAsync(client, "SET @ready 1; EXEC; EXISTS @ready"));
    }

    [Fact]
    public async Task A_barrier_without_a_reply_leaves_the_failure_to_the_next()
    {
        using var client = await nodes.Free.ConnectAsync();
        await client.SendAsync(Encode($"CLIENT REPLY OFF; {TooLarge}; WAIT 0 0; SET @ready 1; CLIENT REPLY ON"));
        Assert.Equal("+OK\r\n", await client.ReadAsync());
        Assert.Equal("-BARRIER :0", await RunAsync(client, "WAIT 0 0; EXISTS @ready"));
    }

    [Fact]
    public async Task A_pipeline_that_stalls_within_a_command_gets_its_replies_and_stays_stopped()
    {
        using var client = await nodes.Free.ConnectAsync();
        await client.SendAsync(Encode($"{TooLarge}; WAIT 0 0; SET @ready 1")[..^3]);
        Assert.Matches("^-ERR .*\n-BARRIER .*MaxValueBytes.*\n$", await client.ReadAsync() + await client.ReadAsync());
        await client.SendAsync("1\r\n");
        Assert.StartsWith("-BARRIER", await client.ReadAsync());
    }

    [Fact]
    public async Task A_barrier_holds_for_later_segments_and_for_more_commands_than_the_buffers_take()
    {
        using RespClient client = await nodes.Patient.ConnectAsync(), other = await nodes.Patient.ConnectAsync();
        Assert.Equal("-ERR", await RunAsync(client, TooLarge));
        await client.SendAsync(Encode("WAIT 0 0; CLIENT SETNAME @"));
        await Eventually.TrueAsync(async () => (await other.RunAsync("CLIENT LIST")).Contains(_key), "the first segment has run");
        Assert.Equal(0, client.Socket.Available);

        var replies = client.ReadToEndAsync();
        await client.SendAsync(string.Concat(Enumerable.Repeat(Encode("SET @ready 1"), 20_000)));
        client.Socket.Shutdown(SocketShutdown.Send);

        Assert.Equal(20_001, (await replies).AsSpan().Count("-BARRIER"));
        Assert.Equal(":0", await RunAsync(other, "EXISTS @ready"));
    }

    [Theory]
    [InlineData(TooLarge, "-ERR -BARRIER", ":1")]
    [InlineData($"MULTI; INCRBY @data x; {TooLarge}; EXEC", "+OK +QUEUED +QUEUED -ERR -BARRIER", ":1")]
    [InlineData("MULTI; DBSIZE; EXEC", "+OK +QUEUED -CROSSSLOT -BARRIER", ":1")]
    [InlineData("EVAL string.rep('x',1e9) 1 @data", "-ERR -BARRIER", ":1")]
    [InlineData("EVAL error('no') 1 @data", "-ERR :1", ":2")]
    [InlineData("SET @data x; LPUSH @data y", "+OK -WRONGTYPE :1", ":2")]
    public async Task Strict_order_stops_a_pipeline_unless_Redis_would_give_the_error_too(string write, string replies, string next)
    {
        using var client = await nodes.Strict.ConnectAsync();
        Assert.Equal(replies, await RunAsync(client, $"{write}; INCR @ready"));
        Assert.Equal(next, await RunAsync(client, "INCR @ready"));
    }

    [Theory]
    [InlineData(TooLarge)]
    [InlineData("EVAL redis.call('get',KEYS[1])string.rep('x',1e9) 1 @data")]
    [InlineData("GET @data; SET @long 1")]
    public async Task Strict_order_runs_the_writes_before_a_limit_and_none_behind_it_although_they_wait_together(string write)
    {
        using var client = await nodes.Strict.ConnectAsync();
        const string Before = "INCR @a; INCR @b; INCR @c; INCR @d; INCR @e";
        write = write.Replace("@long", new string('k', 2_000));
        // The second time, the node knows the script's keys.
        await RunAsync(client, write);
        var replies = await RunAsync(client, $"{Before}; {write}; INCR @a; DEL @b @c; EVAL redis.call('publish','a','b') 0; STRLEN @b");
        Assert.Matches(@"^:1 :1 :1 :1 :1 (\$-1 )?-ERR -BARRIER -BARRIER -BARRIER :1$", replies);
        Assert.Equal(":2 :2 :2 :2 :2", await RunAsync(client, Before));
    }

    [Theory]
    [InlineData("INCR @ready")]
    [InlineData("INCR @ready; INCR @more")]
    [InlineData("INCR @ready; PUBLISH @news x")]
    [InlineData("GET @ready; PUBLISH @news x")]
    [InlineData("INCR @ready; PING")]
    [InlineData("PUBLISH @news x")]
    [InlineData("EVAL redis.call('incr',KEYS[1]) 1 @ready")]
    public async Task A_transaction_that_is_queued_while_an_earlier_write_fails_neither_writes_nor_publishes(string steps)
    {
        using RespClient client = await nodes.Strict.ConnectAsync(), subscriber = await nodes.Strict.ConnectAsync();
        await subscriber.RunAsync($"SUBSCRIBE {_key}news");

        var replies = await RunAsync(client, $"{TooLarge}; MULTI; {steps}; EXEC; EXISTS @ready");

        Assert.Matches(@"^-ERR \+OK (\+QUEUED |-BARRIER )+-EXECABORT :0$", replies);
        await RunAsync(client, "PUBLISH @news first");
        Assert.EndsWith("first\r\n", await subscriber.ReadAsync());
    }

    [Fact]
    public async Task A_write_that_was_queued_in_a_stopped_pipeline_does_not_run_by_a_later_EXEC()
    {
        using var client = await nodes.Strict.ConnectAsync();
        Assert.StartsWith("-ERR +OK", await RunAsync(client, $"{TooLarge}; MULTI; INCR @ready"));
        Assert.Equal("-EXECABORT :0", await RunAsync(client, "EXEC; EXISTS @ready"));
    }

    [Fact]
    public async Task Transactions_that_wait_together_keep_their_replies_and_publish_in_order_after_their_writes()
    {
        const int Count = 100;
        using RespClient client = await nodes.Strict.ConnectAsync(), subscriber = await nodes.Strict.ConnectAsync();
        using var reader = await nodes.Strict.ConnectAsync();
        await subscriber.RunAsync($"SUBSCRIBE {_key}news");
        var numbers = Enumerable.Range(1, Count).ToList();

        await client.SendAsync(Encode(string.Join(
            "; ", numbers.Select(static i => $"SELECT 0; MULTI; INCR @count; PUBLISH @news n{i}; SET @own{i} 1; EXEC"))));

        foreach (var i in numbers)
        {
            Assert.EndsWith($"n{i}\r\n", await subscriber.ReadAsync());
            Assert.Equal(":1", await RunAsync(reader, $"EXISTS @own{i}"));
            for (var before = 0; before < 5; before++) Assert.StartsWith("+", await client.ReadAsync());
            Assert.Equal($"*3\r\n:{i}\r\n:1\r\n+OK\r\n", await client.ReadAsync());
        }
    }

    [Fact]
    public async Task The_message_of_a_script_does_not_overtake_that_of_an_earlier_transaction()
    {
        const string Script = "EVAL redis.call('set',KEYS[1],1)redis.call('publish',ARGV[1],'script') 1 @b @news";
        using RespClient client = await nodes.Strict.ConnectAsync(), subscriber = await nodes.Strict.ConnectAsync();
        // The second time, the node knows the script's keys.
        await RunAsync(client, Script);
        await subscriber.RunAsync($"SUBSCRIBE {_key}news");

        await RunAsync(client, $"MULTI; SET @a 1; PUBLISH @news transaction; EXEC; {Script}; SET @c 1; SET @d 1");

        Assert.EndsWith("transaction\r\n", await subscriber.ReadAsync());
        Assert.EndsWith("script\r\n", await subscriber.ReadAsync());
    }

    [Fact]
    public async Task Commands_that_wait_together_on_one_key_run_once_before_a_limit_and_not_behind_it()
    {
        using var client = await nodes.Strict.ConnectAsync();
        var replies = await RunAsync(client, "APPEND @k a; APPEND @k b; APPEND @k c; SETRANGE @k 100000000 x; APPEND @k d");
        Assert.Equal(":1 :2 :3 -ERR -BARRIER", replies);
        Assert.Equal(":3", await RunAsync(client, "STRLEN @k"));
    }

    [Fact]
    public async Task In_strict_order_a_reader_never_sees_a_later_write_without_an_earlier_one()
    {
        using RespClient writer = await nodes.Strict.ConnectAsync(), reader = await nodes.Strict.ConnectAsync();
        // In free order, the one write of ready would overtake this queue of transactions.
        var writing = RunAsync(writer, string.Concat(Enumerable.Repeat("MULTI; APPEND @data x; EXEC; ", 200)) + "SET @ready 1");
        while (!writing.IsCompleted) Assert.Matches("^(:0 .*|:1 :200)$", await RunAsync(reader, "EXISTS @ready; STRLEN @data"));
        Assert.EndsWith("+OK", await writing);
    }

    [Fact]
    public async Task In_strict_order_one_of_two_clients_that_write_and_then_read_sees_the_other()
    {
        using RespClient one = await nodes.Strict.ConnectAsync(), other = await nodes.Strict.ConnectAsync();
        var seen = await Task.WhenAll(RunAsync(one, Pipeline("a", "b")), RunAsync(other, Pipeline("b", "a")));

        Assert.All(seen, static replies => Assert.Matches(@"^(\+OK :[01] ?){100}$", replies));
        Assert.DoesNotContain((":0", ":0"), seen[0].Split(' ').Zip(seen[1].Split(' ')));

        static string Pipeline(string own, string foreign) =>
            string.Join("; ", Enumerable.Range(0, 100).Select(i => $"SET @{own}{i} 1; EXISTS @{foreign}{i}"));
    }

    private string Encode(string commands) =>
        string.Concat(commands.Replace("@", _key).Split("; ").Select(static line => RespClient.Encode(line.Split(' '))));

    /// <summary>Returns the first word of each reply.</summary>
    private async Task<string> RunAsync(RespClient client, string commands)
    {
        await client.SendAsync(Encode(commands));
        var words = new List<string>();
        foreach (var _ in commands.Split("; ")) words.Add((await client.ReadAsync()).Split(' ', '\r')[0]);
        return string.Join(' ', words);
    }

    public sealed class Nodes : IAsyncLifetime
    {
        public RedisCluster Free { get; private set; } = new();
        public RedisCluster Strict { get; private set; } = new();
        public RedisCluster Patient { get; private set; } = new();

        public async Task InitializeAsync()
        {
            var usual = new RedisOptions { PipelineGap = TimeSpan.FromMilliseconds(10) };
            Free = await StartAsync(usual with { StrictOrder = false });
            Strict = await StartAsync(usual);
            Patient = await StartAsync(new() { PipelineGap = TimeSpan.FromMinutes(1), MaxOutputBytes = 1 << 20, StrictOrder = false });

            static Task<RedisCluster> StartAsync(RedisOptions options) => RedisCluster.StartAsync(1, up => up with { Redis = options });
        }

        public async Task DisposeAsync()
        {
            foreach (var node in new[] { Free, Strict, Patient }) await node.DisposeAsync();
        }
    }
}

using OrleansKv.Redis.Commands.Values;

namespace OrleansKv.Redis;

// An @ stands for the test's own prefix, and a # for the next count.
[Collection(RedisCluster.Name)]
public sealed class PipelinedUnlockTests(RedisCluster cluster)
{
    private const int Turns = 25;
    private const string Delete = "DEL @lock", Script = "EVAL return(redis.call('del',KEYS[1])) 1 @lock";

    private readonly string _prefix = RedisCluster.NewKey();

    [Theory]
    [InlineData("SET @tmp #; RENAME @tmp @count", Delete)]
    [InlineData("SET @tmp #; RENAME @tmp @count", "SET @lock 1 PX 1")]
    [InlineData("EVAL redis.call('set',KEYS[1],1)redis.call('set',KEYS[2],ARGV[1]) 2 @tmp @count #", Delete)]
    [InlineData("EVAL redis.call('set',KEYS[1],ARGV[1]) 1 @count #", Script)]
    [InlineData("MSET @tmp 1 @count #", Script)]
    [InlineData("MSET many @count #", Delete)]
    [InlineData("MULTI; SET @tmp 1; SET @count #; EXEC", "UNLINK @lock")]
    [InlineData("SET @count large; SET @count #", Delete)]
    [InlineData("SET @count large; SET @count #", "MULTI; GETDEL @lock; EXEC")]
    public async Task Two_clients_that_send_a_write_and_its_unlock_together_lose_no_count(string write, string unlock)
    {
        var pipeline = $"{write}; {unlock}".Replace("large", new string('v', 500_000))
            .Replace("many", string.Join(' ', Enumerable.Range(0, 120).Select(static key => $"@{key} 1"))).Replace("@", _prefix);
        using var reader = await cluster.ConnectAsync();
        await reader.RunAsync($"SET {_prefix}count 0");

        await Task.WhenAll(CountAsync(0), CountAsync(1));

        Assert.Equal($"$2 {2 * Turns}", await reader.RunAsync($"GET {_prefix}count"));

        async Task CountAsync(int node)
        {
            using var client = await cluster.ConnectAsync(node);
            for (var turn = 0; turn < Turns;)
            {
                if (await client.RunAsync($"SET {_prefix}lock 1 NX") != "+OK") continue;
                var count = int.Parse((await client.RunAsync($"GET {_prefix}count")).Split(' ')[1], null);
                Assert.DoesNotContain("; -", "; " + await client.RunAsync(pipeline.Replace("#", $"{count + 1}")));
                turn++;
            }
        }
    }

    [Fact]
    public async Task Reads_that_are_too_large_for_one_transaction_run_singly()
    {
        using var client = await cluster.ConnectAsync();
        await client.RunAsync($"SETRANGE {_prefix}big 999999 x");
        var reads = string.Concat(Enumerable.Repeat("GETRANGE @big 0 -1; ", 70));
        var replies = await client.RunAsync($"MSET @a 1 @b 1; APPEND @big y; {reads}DEL @a".Replace("@", _prefix));
        Assert.Equal(70, replies.Split("; ").Count(static reply => reply.StartsWith("$1000001 ")));
    }

    [Fact]
    public async Task Commands_that_share_a_transaction_keep_their_own_replies_and_errors()
    {
        using var client = await cluster.ConnectAsync();
        const string Commands = "MSET @a 1 @b 2; LPUSH @a x; RENAME @none @c; RENAME @a @c; GET @c; DEL @a @b @c";
        var replies = await client.RunAsync(Commands.Replace("@", _prefix));
        Assert.Matches(@"^\+OK; -WRONGTYPE [^;]*; -ERR no such key; \+OK; \$1 1; :2$", replies);
    }
}

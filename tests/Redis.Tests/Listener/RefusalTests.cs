using System.Net.Http.Json;
using System.Text;
using Microsoft.Extensions.Logging;
using OrleansKv.Redis.Commands.Table;
using OrleansKv.Redis.Listener.Server;
using OrleansKv.Silo.Data;

namespace OrleansKv.Redis;

/// <summary>What a full database and the limits do to clients, and what the operator sees of it.</summary>
public sealed class RefusalTests
{
    [Fact]
    public async Task The_status_counts_refusals_by_command_but_not_probes_or_the_errors_of_Redis()
    {
        await using var cluster = await RedisCluster.StartAsync(1);
        using var client = await cluster.ConnectAsync();
        await client.RunAsync("XADD s * a b; XADD s * a b; HEXPIRE h 1; SETRANGE k 2000000 x");
        await client.RunAsync("MULTI; SETRANGE k 2000000 x; EXEC");
        await client.RunAsync("SENTINEL masters; CLIENT MAINT_NOTIFICATIONS on; GET; SET k v; LPUSH k v; EVAL error('no') 0");

        var lines = (await CommandRun.RunAsync(cluster.Url, [], false, "status")).Text.Split('\n').Where(line => line.StartsWith("redis:"));

        Assert.Equal(
            [
                "redis:   EXEC was refused once: limit of value size", "redis:   HEXPIRE was refused once: not supported",
                "redis:   SETRANGE was refused once: limit of value size", "redis:   XADD was refused 2 times: not supported",
            ],
            lines.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Each_refusal_is_logged_once_and_without_the_words_of_its_client()
    {
        var log = new Lines();
        var refusals = new Refusals(log);
        foreach (var name in "secret other secret json.secret JSON.GET httl".Split(' '))
        {
            byte[][] command = [Encoding.ASCII.GetBytes(name), [.. "secret"u8]];
            CommandTable.Find(command, out var error);
            refusals.Note(command, error!.Encode(isResp3: false));
        }

        Assert.Equal([("(unknown)", 3L), ("JSON.*", 2L), ("HTTL", 1L)], refusals.Report().Select(each => (each.Command, each.Count)));
        Assert.Equal(3, log.Count);
        Assert.All(log, static line => Assert.DoesNotMatch("(?i)secret", line));
    }

    [Fact]
    public async Task A_database_that_is_made_to_evict_before_its_first_use_takes_every_kind_of_write_and_tells_so()
    {
        await using var cluster = await RedisCluster.StartAsync(1);
        using var client = await cluster.ConnectAsync();
        using var http = new HttpClient();
        using var patched = await http.PatchAsJsonAsync($"{cluster.Url}/v1/buckets/redis-2", new { quota = 50_000, evict = true });
        patched.EnsureSuccessStatusCode();
        Assert.Equal("+OK; +OK", await client.RunAsync("SELECT 2; SET lasting 1"));
        var value = new string('v', 1_000);
        for (var i = 0; i < 10; i++)
        {
            var sets = string.Join("; ", Enumerable.Range(0, 20).Select(key => $"SET {i}-{key}@ {value} EX 1000"));
            var script = "EVAL for\tk=1,20\tdo\tredis.call('setex',KEYS[1]..k,1000,ARGV[1])end 1";
            var replies = await client.RunAsync($"{sets}; MULTI; {sets.Replace('@', 'm')}; EXEC; {script} {i}s {value}");
            Assert.DoesNotContain("; -", replies);
        }

        Assert.Matches(@"maxmemory:50000 maxmemory_policy:volatile-ttl .* evicted_keys:5\d\d ", await client.RunAsync("INFO memory stats"));
        Assert.EndsWith("volatile-ttl; $1 1", await client.RunAsync("CONFIG GET maxmemory-policy; GET lasting"));
        Assert.EndsWith("noeviction", await client.RunAsync("SELECT 1; CONFIG GET maxmemory-policy"));
    }

    private sealed class Lines : List<string>, ILogger<Refusals>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Add(formatter(state, exception));
    }
}

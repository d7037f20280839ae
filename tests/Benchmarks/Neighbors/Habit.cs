using System.Net;
using System.Text;
using OrleansKv.Benchmarks.Http;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Neighbors;

/// <summary>What a greedy application has got done: its successes a second, and its failures.</summary>
internal readonly record struct Yield(double Rate, long Errors);

/// <summary>A way to load the cluster within every limit.</summary>
/// <param name="RunAsync">Loads the nodes with these numbers for a time.</param>
internal sealed record Habit(string Name, string Meaning, string Bucket, Func<KvNodes, int[], TimeSpan, Task<Yield>> RunAsync)
{
    public const string Plain = "greedy", Large = "greedy-large", Listed = "greedy-listed", Linearizable = "greedy-accounts";
    public const int LargeKeys = 48, LargeBytes = 900_000, ListedKeys = 10_000;
    private const string Database = "redis-1";
    private const int Few = 48, Keys = 100_000;

    private static readonly string Small = new('v', 100);

    public static readonly Habit[] All =
    [
        Http("connections", "writes over 3,000 connections", Plain, 3_000, $"""
            function request() return wrk.format("PUT", "/v1/buckets/{Plain}/keys/" .. math.random({Keys}), nil, "{Small}") end
            """),
        Http("large", "writes values of 900 kB over 48 connections", Large, Few, $"""
            local value = string.rep("v", {LargeBytes})
            function request() return wrk.format("PUT", "/v1/buckets/{Large}/keys/" .. (math.random({LargeKeys}) - 1), nil, value) end
            """),
        Redis("pipelines", "loads data by Redis pipelines of 500, over 48 connections", 500, static key => $"SET {key} {Small}"),
        Http("large-reads", "reads values of 900 kB over 48 connections", Large, Few, $"""
            function request() return wrk.format("GET", "/v1/buckets/{Large}/keys/" .. (math.random({LargeKeys}) - 1)) end
            """),
        Http("bulk", "writes 500 keys a request over 48 connections", Plain, Few, $$"""
            local headers = { ["Content-Type"] = "application/json", Prefer = "return=minimal" }
            function request()
              local puts, first = {}, math.random({{Keys}})
              for i = 1, 500 do puts[i] = '{"key":"' .. (first + i) .. '","value":"{{Small}}"}' end
              return wrk.format("POST", "/v1/buckets/{{Plain}}/keys", headers, '{"puts":[' .. table.concat(puts, ",") .. "]}")
            end
            """),
        Http("lists", "lists 1,000 keys a request over 48 connections", Listed, Few, $"""
            wrk.path = "/v1/buckets/{Listed}/keys?limit=1000"
            """),
        Http("transactions", "runs transactions on 4 keys over 480 connections", Linearizable, 480, $$"""
            local headers = { ["Content-Type"] = "application/json" }
            function request()
              local all = {}
              for i = 1, 4 do
                all[i] = '{"op":"increment","bucket":"{{Linearizable}}","key":"' .. i .. "-" .. math.random({{Keys}}) .. '","by":1}'
              end
              return wrk.format("POST", "/v1/transactions", headers, '{"operations":[' .. table.concat(all, ",") .. "]}")
            end
            """),
        Redis("scripts", "runs scripts with a loop of 50,000 rounds, over 48 connections", 1,
            static key => $"EVAL \"local n = 0 for i = 1, 50000 do n = n + i end return redis.call('INCR', KEYS[1])\" 1 counter-{key}"),
    ];

    private static Habit Http(string name, string meaning, string bucket, int connections, string script) =>
        new(name, meaning, bucket, async (nodes, doors, time) =>
        {
            var runs = await Task.WhenAll(doors.Select(door => WrkRun.RunAsync(
                $"{nodes.Urls.ElementAt(door)}", $"math.randomseed({door + 1})\n{script}", connections / doors.Length, time, 30)));
            return new(runs.Sum(static run => run.Requests - run.Errors) / time.TotalSeconds, runs.Sum(static run => run.Errors));
        });

    private static Habit Redis(string name, string meaning, int depth, Func<int, string> command) =>
        new(name, meaning, Database, async (nodes, doors, time) =>
        {
            var load = new SocketLoad(
                [.. doors.Select(door => nodes.RedisDoors[door])], () => new Pipeline(depth, command),
                Workload.Uniform(Operation.Put, Keys));
            var report = await load.RunAsync(Few, time);
            return new(report.Rate * depth, report.Errors);
        });

    /// <summary>Sends inline commands to database 1. Each reply has one line.</summary>
    private sealed class Pipeline(int depth, Func<int, string> command) : Wire
    {
        public override void Connect(IPEndPoint server)
        {
            base.Connect(server);
            Socket.Send("SELECT 1\r\n"u8);
            Socket.Receive(new byte[64]);
        }

        public override void Send(Peers.Request request) => Socket.Send(
            Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(request.Key, depth).Select(key => $"{command(key % Keys)}\r\n"))));

        protected override Reply? Read(ref ReadOnlySpan<byte> unread)
        {
            if (unread.Contains((byte)'-')) return new Reply(false);
            if (unread.Count("\r\n"u8) < depth) return null;
            unread = [];
            return new Reply(true);
        }
    }
}

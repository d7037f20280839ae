using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

public sealed class RedisRestartTests(ITestOutputHelper output) : NetworkTest(output)
{
    [NetworkFact]
    [Trait("Part", "slow")]
    public async Task Clients_of_other_nodes_get_no_error_while_nodes_stop_in_order_and_start_again()
    {
        Settings = [$"--Kv:Redis:Port={RedisCaller.Port}"];
        await StartNodesAsync("aaa");
        using var first = new RedisCaller(Nodes[..1], 0);
        await ProcessCluster.EventuallyAsync("the database exists", async () => await first.CallAsync("SET a 1") == "+OK");
        var (done, isOver) = (0, false);
        var clients = Enumerable.Range(0, 30).Select(client => Task.Run(async () =>
        {
            using var redis = new RedisCaller(Nodes[..1], 0);
            for (var i = 1; !Volatile.Read(ref isOver); i++, Interlocked.Increment(ref done))
            {
                var reply = await redis.CallAsync($"INCR counter{client}");
                if (reply[0] == '-') Say(reply);
                Assert.Equal($":{i}", reply);
            }
        })).ToArray();
        try
        {
            await ProgressAsync();
            foreach (var node in Nodes[1..])
            {
                Say($"{node.Name} stops.");
                await node.StopAsync();
                await ProgressAsync();
                Say($"{node.Name} starts.");
                node.Start();
                await AwaitServingAsync(node);
                await ProgressAsync();
            }
        }
        finally
        {
            Volatile.Write(ref isOver, true);
            await Task.WhenAll(clients);
        }

        Task ProgressAsync()
        {
            var goal = done + 5_000;
            return ProcessCluster.EventuallyAsync("clients count on", () => Task.FromResult(done >= goal));
        }
    }
}

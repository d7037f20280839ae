using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Cluster.Network;

[Trait("Part", "slow")]
public sealed class DistantZoneTests(ITestOutputHelper output) : NetworkTest(output)
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(80);

    [NetworkFact(delays: true)]
    public async Task Local_quorums_take_less_than_a_quarter_of_the_round_trip_between_two_zones()
    {
        await StartAsync(zones: "ababa");
        Router.Delay([Nodes[0], Nodes[2], Nodes[4]], [Nodes[1], Nodes[3]], RoundTrip);
        foreach (var node in Nodes)
        {
            // The delay is real: a write to all replicas crosses it.
            Assert.InRange(await MedianAsync(node, "w=all", 11, PutAsync), RoundTrip, TimeSpan.MaxValue);
            Assert.InRange(await MedianAsync(node, "w=local-quorum", 101, PutAsync), TimeSpan.Zero, RoundTrip / 4);
            Assert.InRange(await MedianAsync(node, "r=local-quorum", 101, GetAsync), TimeSpan.Zero, RoundTrip / 4);

            async Task PutAsync(string key, string query) => Assert.Null(await node.PutAsync("zones", key, key, query));
            async Task GetAsync(string key, string query) => Assert.Equal([key], await node.GetAsync("zones", key, query));
        }
    }

    private async Task<TimeSpan> MedianAsync(Server node, string query, int count, Func<string, string, Task> request)
    {
        var latencies = new List<TimeSpan>();
        for (var i = 0; i < count; i++)
        {
            var watch = Stopwatch.StartNew();
            await request($"{node.Name}-{i}-of-{count}", query);
            latencies.Add(watch.Elapsed);
        }

        latencies.Sort();
        var (median, p90) = (latencies[count / 2], latencies[count * 9 / 10]);
        Say($"{query} at {node.Name}: median {median.TotalMilliseconds:0.0} ms, p90 {p90.TotalMilliseconds:0.0} ms.");
        return median;
    }
}

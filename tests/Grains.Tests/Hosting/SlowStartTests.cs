using System.Collections.Concurrent;
using OrleansKv.Cluster;
using OrleansKv.Replicas;

namespace OrleansKv.Hosting;

public sealed class SlowStartTests
{
    [Fact]
    public async Task A_start_goes_on_when_calls_to_its_own_grains_time_out()
    {
        var calls = new ConcurrentDictionary<string, int>();
        await using var kv = await KvTestCluster.StartAsync(1, configureSilo: (_, silo) => silo.AddOutgoingGrainCallFilter(async context =>
        {
            await context.Invoke();
            if (context.MethodName is not ("StartAsync" or "ReturnAsync")) return;
            // The first call to each grain has run, but its answer comes too late.
            if (calls.AddOrUpdate(context.InterfaceName, 1, static (_, count) => count + 1) == 1) throw new TimeoutException();
        }));

        Assert.Null((await kv.PutAsync(new ObjectKey("bucket", "key"), "value", w: 1)).Error);
        Assert.Equal(10, calls.Count(static grain => grain.Value > 1));
    }
}

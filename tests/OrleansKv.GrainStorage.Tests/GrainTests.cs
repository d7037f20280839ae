using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Testing;

namespace OrleansKv.GrainStorage;

/// <summary>Grains, and activations that should not be, while a node dies and comes back.</summary>
public sealed class GrainTests
{
    /// <summary>Orleans waits half a minute for the answer of a node that died with the request.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    [Fact]
    [Trait("Part", "long")]
    public async Task Grains_lose_no_count_when_a_node_dies()
    {
        await using var cluster = await StartAsync();
        var counted = await Task.WhenAll(Enumerable.Range(0, 12).Select(async i =>
        {
            var counter = cluster.Grains.GetGrain<ICounterGrain>($"counter-{i}");
            var (latest, failures) = (0, 0);
            for (var step = 0; step < 60; step++)
            {
                if (i == 0 && step == 20)
                    await cluster.KillAsync("node-2");
                try
                {
                    var count = await counter.AddOneAsync().WaitAsync(Patience);
                    // Each count that was returned is stored: no later one is lower.
                    Assert.True(count > latest, $"{count} after {latest}");
                    latest = count;
                }
                catch (Exception exception) when (exception is OrleansException or TimeoutException or KvException)
                {
                    Assert.IsNotType<InconsistentStateException>(exception);
                    failures++;
                }
            }
            return (counter, latest, failures);
        }));

        Assert.All(counted, static count => Assert.InRange(count.latest, 60 - count.failures, 60));
        await cluster.RestartAsync("node-2");
        foreach (var (counter, latest, failures) in counted)
            Assert.InRange(await counter.GetAsync(), latest, latest + failures);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Part", "long")]
    public async Task Of_activations_that_write_at_once_none_undoes_what_another_has_written(bool isStrong)
    {
        await using var cluster = await StartAsync();
        if (isStrong) await StorageCluster.MakeStrongAsync(cluster.Client);
        var (made, doubtful, isKilled) = (0, 0, false);
        var grains = Enumerable.Range(0, 4).Select(static i => GrainId.Create("inventory", $"shared-{i}")).ToArray();
        var activations = cluster.Nodes.SelectMany(node => grains.Select(grain => (node, grain, StorageOf(cluster, node))));
        await Task.WhenAll(activations.Select(async activation =>
        {
            var (node, grain, storage) = activation;
            for (var i = 0; i < 60; i++)
            {
                if (node == "node-3" && grain == grains[0] && i == 30)
                {
                    Volatile.Write(ref isKilled, true);
                    await cluster.KillAsync("node-3");
                }
                // What its silo still has to do ends with it, or never.
                if (node == "node-3" && Volatile.Read(ref isKilled))
                    return;
                try
                {
                    var state = new GrainState<Inventory>();
                    await storage.ReadStateAsync("stock", grain, state).WaitAsync(Patience);
                    state.State.Count++;
                    await storage.WriteStateAsync("stock", grain, state).WaitAsync(Patience);
                    Interlocked.Increment(ref made);
                }
                catch (InconsistentStateException)
                {
                    // In a strong bucket, somebody may have gone on from this write before it gave way.
                    if (isStrong) Interlocked.Increment(ref doubtful);
                }
                catch (Exception exception) when (exception is KvException or ObjectDisposedException or TimeoutException)
                {
                    Interlocked.Increment(ref doubtful);
                }
            }
        }));

        var total = 0;
        foreach (var grain in grains)
        {
            var state = new GrainState<Inventory>();
            await StorageOf(cluster, "node-1").ReadStateAsync("stock", grain, state);
            total += state.State.Count;
        }
        Assert.InRange(total, made, made + doubtful);
    }

    private static IGrainStorage StorageOf(KvTestCluster cluster, string node) =>
        cluster.ServicesOf(node).GetRequiredService<IGrainStorage>();

    private static Task<KvTestCluster> StartAsync() =>
        KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            ConfigureSilo = static (_, silo) => silo.AddOrleansKvGrainStorageAsDefault(static options => options.AllowStrongBucket = true),
        });
}

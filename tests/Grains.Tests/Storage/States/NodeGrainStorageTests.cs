using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Storage;
using OrleansKv.Cluster;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Versioning;

namespace OrleansKv.Storage.States;

/// <summary>The storage for an application's grains that live on a node.</summary>
public sealed class NodeGrainStorageTests
{
    private static readonly GrainId Grain = GrainId.Create("cart", "1");
    private readonly NodeGrainStorage _storage = new(new NodeStates(
        new MemoryNodeStore(new Actor("n1", 7)), new HybridLogicalClock(TimeProvider.System, TimeSpan.FromMinutes(1)),
        TimeProvider.System, NullLogger<NodeStates>.Instance));

    [Fact]
    public async Task A_silo_offers_it_under_the_name_node()
    {
        await using var kv = await KvTestCluster.StartAsync(1);
        var (storage, found) = (kv.Service<IServiceProvider>().GetRequiredKeyedService<IGrainStorage>("node"), new GrainState<int>());

        await storage.WriteStateAsync("items", Grain, new GrainState<int>(3));
        await kv.Service<NodeStates>().ReadStateAsync("items", Grain, found);

        Assert.Equal(3, found.State);
    }

    [Fact]
    public async Task A_state_is_read_as_it_was_written_until_it_is_cleared()
    {
        var state = await ReadAsync();
        Assert.Equal((null, false, 0), (state.ETag, state.RecordExists, state.State!.Items));
        state.State.Items = 3;
        await _storage.WriteStateAsync("cart", Grain, state);
        var found = await ReadAsync();
        Assert.Equal((state.ETag, true, 3), (found.ETag, found.RecordExists, found.State!.Items));

        await _storage.ClearStateAsync("cart", Grain, found);
        Assert.Equal((null, false, 0), (found.ETag, found.RecordExists, found.State!.Items));
        Assert.False((await ReadAsync()).RecordExists);
        await _storage.WriteStateAsync("cart", Grain, found);
        Assert.True((await ReadAsync()).RecordExists);
    }

    [Fact]
    public async Task A_state_that_has_changed_since_it_was_read_is_not_overwritten()
    {
        var (first, second) = (await ReadAsync(), await ReadAsync());
        await _storage.WriteStateAsync("cart", Grain, first);
        var refused = await Assert.ThrowsAsync<InconsistentStateException>(() => _storage.WriteStateAsync("cart", Grain, second));
        Assert.Equal((first.ETag, null), (refused.StoredEtag, refused.CurrentEtag));
        await Assert.ThrowsAsync<InconsistentStateException>(() => _storage.ClearStateAsync("cart", Grain, second));
    }

    private async Task<GrainState<Cart>> ReadAsync()
    {
        var state = new GrainState<Cart>();
        await _storage.ReadStateAsync("cart", Grain, state);
        return state;
    }

    private sealed class Cart
    {
        public int Items { get; set; }
    }
}

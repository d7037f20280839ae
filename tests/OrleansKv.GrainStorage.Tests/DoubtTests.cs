using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.GrainStorage;

/// <summary>
/// Writes of which the storage does not hear whether they were made. An activation that is alone must never be told that somebody else has
/// written.
/// </summary>
public abstract class DoubtTests(StorageCluster cluster, string name, string bucket) : IClassFixture<StorageCluster>
{
    private const string StateName = "stock";

    private readonly GrainId _grain = GrainId.Create("inventory", Guid.NewGuid().ToString("N"));
    private readonly FaultyHandler _network = new();

    [Theory]
    [InlineData(Fault.AnswerIsLost)]
    [InlineData(Fault.RequestIsLost)]
    [InlineData(Fault.AnswerIsLost, Fault.AnswerIsLost)]
    [InlineData(Fault.RequestIsLost, Fault.AnswerIsLost, Fault.RequestIsLost)]
    public async Task A_write_that_is_in_doubt_for_a_moment_succeeds(params Fault[] faults)
    {
        var (storage, state) = await StartAsync(maxRetries: 3);
        _network.Expect(faults);
        state.State.Count = 2;
        await storage.WriteStateAsync(StateName, _grain, state);
        Assert.Equal((2, state.ETag), await StoredAsync());

        _network.Expect(faults[0]);
        await storage.ClearStateAsync(StateName, _grain, state);
        Assert.Equal((0, state.ETag), await StoredAsync());
    }

    /// <summary>Neither the write nor the read that follows it succeeds.</summary>
    [Theory]
    [InlineData(Fault.AnswerIsLost, Fault.RequestIsLost)]
    [InlineData(Fault.RequestIsLost, Fault.RequestIsLost)]
    [InlineData(Fault.AnswerIsLost, Fault.NoConnection)]
    public async Task After_a_write_that_failed_the_activation_can_write_again(Fault fault, Fault next)
    {
        var (storage, state) = await StartAsync(maxRetries: 0);
        for (var i = 2; i <= 4; i++)
        {
            state.State.Count = i;
            _network.Expect(fault, next);
            await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, _grain, state));
        }

        state.State.Count = 5;
        await storage.WriteStateAsync(StateName, _grain, state);
        Assert.Equal((5, state.ETag), await StoredAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_that_failed_and_is_made_later_is_the_activations_own(bool readsAgain)
    {
        var (storage, state) = await StartAsync(maxRetries: 0);
        state.State.Count = 2;
        _network.Expect(Fault.RequestIsLate, Fault.RequestIsLost);
        await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, _grain, state));
        if (readsAgain)
        {
            await storage.ReadStateAsync(StateName, _grain, state);
            Assert.Equal(1, state.State.Count);
        }

        await _network.ReleaseAsync();
        Assert.Equal(2, (await StoredAsync()).Count);
        state.State.Count = 3;
        await storage.WriteStateAsync(StateName, _grain, state);
        Assert.Equal((3, state.ETag), await StoredAsync());
    }

    [Fact]
    public async Task A_write_that_failed_does_not_hide_that_somebody_else_has_written()
    {
        var (storage, state) = await StartAsync(maxRetries: 0);
        _network.Expect(Fault.AnswerIsLost, Fault.RequestIsLost);
        await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, _grain, state));

        var other = new GrainState<Inventory>();
        await cluster.StorageOf("node-2", name).ReadStateAsync(StateName, _grain, other);
        other.State.Count = 7;
        await cluster.StorageOf("node-2", name).WriteStateAsync(StateName, _grain, other);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync(StateName, _grain, state));
        Assert.Equal((7, other.ETag), await StoredAsync());
    }

    [Fact]
    public async Task A_first_write_that_failed_can_be_made_again()
    {
        var (storage, state) = (Storage(maxRetries: 0), new GrainState<Inventory>());
        await storage.ReadStateAsync(StateName, _grain, state);
        _network.Expect(Fault.AnswerIsLost, Fault.RequestIsLost);
        await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, _grain, state));
        await storage.WriteStateAsync(StateName, _grain, state);
        Assert.Equal((0, state.ETag), await StoredAsync());
    }

    [Fact]
    public async Task A_read_between_two_failed_writes_leaves_the_second_the_activations_own()
    {
        var (storage, state) = await StartAsync(maxRetries: 0);
        _network.Expect(Fault.AnswerIsLost, Fault.RequestIsLost);
        await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, _grain, state));
        // The store refuses the first try, because it has the write before.
        _network.Expect(Fault.None, Fault.None, Fault.RequestIsLate, Fault.RequestIsLost);
        await Assert.ThrowsAsync<KvException>(() => storage.WriteStateAsync(StateName, _grain, state));
        await storage.ReadStateAsync(StateName, _grain, state);
        await _network.ReleaseAsync();

        state.State.Count = 4;
        await storage.WriteStateAsync(StateName, _grain, state);
        Assert.Equal((4, state.ETag), await StoredAsync());
    }

    [Fact]
    public async Task A_clear_that_failed_does_not_hide_that_somebody_else_has_cleared()
    {
        var (storage, state) = await StartAsync(maxRetries: 0);
        _network.Expect(Fault.RequestIsLost, Fault.RequestIsLost);
        await Assert.ThrowsAsync<KvException>(() => storage.ClearStateAsync(StateName, _grain, state));
        // The delete stands for somebody else's clear, and the end of its ClearedStateLifetime.
        await cluster.Kv.Client.DeleteAsync(bucket, $"{cluster.ServiceId}/{StateName}/{_grain}");

        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync(StateName, _grain, state));
    }

    /// <summary>A storage behind the faulty network, and a state that it has written.</summary>
    private async Task<(IGrainStorage Storage, GrainState<Inventory> State)> StartAsync(int maxRetries)
    {
        var (storage, state) = (Storage(maxRetries), new GrainState<Inventory>(new Inventory { Count = 1 }));
        await storage.WriteStateAsync(StateName, _grain, state);
        return (storage, state);
    }

    /// <summary>It has one address, so that the client cannot try another.</summary>
    private IGrainStorage Storage(int maxRetries) => cluster.OverHttp(options => options with
    {
        Endpoints = [options.Endpoints[0]],
        CreateHttpHandler = () => _network,
        MaxRetries = maxRetries,
    }, name);

    private async Task<(int Count, string? ETag)> StoredAsync()
    {
        var state = new GrainState<Inventory>();
        await cluster.StorageOf("node-3", name).ReadStateAsync(StateName, _grain, state);
        return (state.State.Count, state.ETag);
    }

    public sealed class InStrongBucket(StorageCluster cluster) : DoubtTests(cluster, "Default", "grain-state");

    public sealed class InLinearizableBucket(StorageCluster cluster) : DoubtTests(cluster, StorageCluster.New, StorageCluster.New);
}

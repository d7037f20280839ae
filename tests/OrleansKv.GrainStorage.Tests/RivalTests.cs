using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.GrainStorage;

/// <summary>The store has accepted a write, and others change the state before the writer has read it again.</summary>
public sealed class RivalTests(StorageCluster cluster) : IClassFixture<StorageCluster>
{
    private const string StateName = "stock";
    private const string Bucket = "grain-state";

    private readonly GrainId _grain = GrainId.Create("inventory", Guid.NewGuid().ToString("N"));

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_write_that_others_have_built_on_succeeds(int writes)
    {
        var writer = await StartAsync();
        await writer.WriteAsync(() => OthersWriteAsync(writes));
        Assert.Equal(100 + writes, (await ReadAsync()).State.Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_write_fails_when_others_have_built_on_its_rival(int writes)
    {
        var writer = await StartAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => writer.WriteAsync(async () =>
        {
            await AddRivalAsync(writer);
            await OthersWriteAsync(writes);
        }));
        Assert.Equal(1 + writes, (await ReadAsync()).State.Count);
    }

    [Fact]
    public async Task A_write_fails_when_others_build_on_its_rival_before_it_can_give_way()
    {
        var writer = await StartAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(
            () => writer.WriteAsync(() => AddRivalAsync(writer), () => OthersWriteAsync(1)));
        Assert.Equal(2, (await ReadAsync()).State.Count);
    }

    [Fact]
    public async Task A_write_fails_when_a_later_one_gives_way_to_their_rival()
    {
        var first = await StartAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => first.WriteAsync(async () =>
        {
            var second = await StartWriterAsync();
            await Assert.ThrowsAsync<InconsistentStateException>(() => second.WriteAsync(() => AddRivalAsync(first)));
        }));
        Assert.Equal(1, (await ReadAsync()).State.Count);
    }

    [Fact]
    public async Task A_rival_of_an_earlier_write_does_not_fail_a_later_one()
    {
        await AddRivalAsync(await StartAsync());
        await OthersWriteAsync(1);
        var writer = await StartWriterAsync();
        await writer.WriteAsync(() => OthersWriteAsync(1));
        Assert.Equal(101, (await ReadAsync()).State.Count);
    }

    [Fact]
    public async Task A_write_fails_when_others_have_built_on_a_rival_of_the_same_revision()
    {
        var writer = await StartAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => writer.WriteAsync(async () =>
        {
            await AddRivalAsync(writer, revision: 2, Guid.AllBitsSet);
            await OthersWriteAsync(1);
        }));
        Assert.Equal(2, (await ReadAsync()).State.Count);
    }

    /// <summary>The writer cannot tell which of the two the others have built on.</summary>
    [Fact]
    public async Task A_write_fails_when_its_rival_arrives_between_two_writes_of_another_activation()
    {
        var writer = await StartAsync();
        await Assert.ThrowsAsync<InconsistentStateException>(() => writer.WriteAsync(async () =>
        {
            var (other, storage) = (await ReadAsync(), cluster.StorageOf("node-2"));
            await storage.WriteStateAsync(StateName, _grain, other);
            await AddRivalAsync(writer, revision: 2);
            await storage.WriteStateAsync(StateName, _grain, other);
        }));
    }

    [Fact]
    public async Task A_write_after_one_that_was_not_made_gives_way_to_a_rival_with_a_lower_revision()
    {
        var writer = await StartAsync();
        await writer.FailAsync(Fault.RequestIsLost);
        await Assert.ThrowsAsync<InconsistentStateException>(() => writer.WriteAsync(() => AddRivalAsync(writer, revision: 2)));
        Assert.Equal(1, (await ReadAsync()).State.Count);
    }

    [Fact]
    public async Task A_write_after_one_that_was_made_but_failed_gives_way_to_the_rival_of_that_one()
    {
        var writer = await StartAsync();
        await writer.FailAsync(Fault.AnswerIsLost);
        await AddRivalAsync(writer, revision: 2);
        await Assert.ThrowsAsync<InconsistentStateException>(() => writer.WriteAsync());
        Assert.Equal(1, (await ReadAsync()).State.Count);
    }

    /// <summary>Its put of the rival's state may arrive yet, and undo its own write.</summary>
    [Fact]
    public async Task A_write_that_has_begun_to_give_way_fails_although_its_rival_gives_way_first()
    {
        var writer = await StartAsync();
        writer.Network.Expect(Fault.None, Fault.None, Fault.RequestIsLost);
        await Assert.ThrowsAsync<InconsistentStateException>(
            () => writer.WriteAsync(() => AddRivalAsync(writer, revision: 2), RivalGivesWayAsync));
        Assert.Equal(100, (await ReadAsync()).State.Count);
    }

    /// <summary>Another activation that has read the first of two writes with one name would replace the second unseen.</summary>
    [Fact]
    public async Task A_write_after_an_inconsistent_one_has_a_name_of_its_own()
    {
        var writer = await StartAsync();
        await writer.FailAsync(Fault.RequestIsLost);
        await Assert.ThrowsAsync<InconsistentStateException>(
            () => writer.WriteAsync(() => AddRivalAsync(writer, revision: 3), RivalGivesWayAsync));
        var other = await ReadAsync();

        writer.State.State.Count = 200;
        await writer.Storage.WriteStateAsync(StateName, _grain, writer.State);
        await Assert.ThrowsAsync<InconsistentStateException>(() => cluster.StorageOf("node-2").WriteStateAsync(StateName, _grain, other));
        Assert.Equal(200, (await ReadAsync()).State.Count);
    }

    [Fact]
    public async Task A_late_write_succeeds_when_it_arrives_while_its_writer_waits_for_two_older_ones()
    {
        await AddRivalAsync(await StartAsync(), revision: 1);
        var writer = await StartWriterAsync();
        writer.Network.Expect(Fault.RequestIsLate);
        await writer.WriteAsync(writer.Network.ReleaseAsync);
        Assert.Equal(100, (await ReadAsync()).State.Count);
    }

    /// <summary>A node that returns can bring back such a write. Nobody would give way.</summary>
    [Fact]
    public async Task A_read_does_not_wait_beside_a_write_with_a_lower_revision()
    {
        var reader = await StartAsync();
        await OthersWriteAsync(2);
        await AddRivalAsync(reader, revision: 2);
        reader.Network.Expect(Fault.None, Fault.NoConnection);
        await reader.Storage.ReadStateAsync(StateName, _grain, reader.State);
        Assert.Equal(3, reader.State.State.Count);
    }

    [Fact]
    public async Task A_write_after_a_clear_that_has_expired_does_not_give_way_to_a_state_from_before_the_clear()
    {
        var writer = await StartAsync();
        await writer.Storage.ClearStateAsync(StateName, _grain, writer.State);
        // The delete stands for the end of ClearedStateLifetime. So the store refuses the first try, and the writer reads.
        await cluster.Kv.Client.DeleteAsync(Bucket, Key);
        await writer.WriteAsync(static () => Task.CompletedTask, static () => Task.CompletedTask, () => AddRivalAsync(writer, revision: 1));
        Assert.Equal(100, (await ReadAsync()).State.Count);
    }

    /// <summary>Stores the count 1, and returns a writer that has read it.</summary>
    private async Task<Writer> StartAsync()
    {
        await OthersWriteAsync(1);
        return await StartWriterAsync();
    }

    private async Task<Writer> StartWriterAsync()
    {
        var (network, state) = (new FaultyHandler(), new GrainState<Inventory>());
        var storage = cluster.OverHttp(
            options => options with { Endpoints = [options.Endpoints[0]], CreateHttpHandler = () => network, MaxRetries = 0 });
        await storage.ReadStateAsync(StateName, _grain, state);
        return new Writer(_grain, storage, network, state, (await cluster.Kv.Client.GetAsync(Bucket, Key)).Siblings[0].Bytes);
    }

    private string Key => $"{cluster.ServiceId}/{StateName}/{_grain}";

    /// <summary>Adds what the writer has read as a sibling, as if another node had accepted it meanwhile.</summary>
    private Task AddRivalAsync(Writer writer, int revision = 9, Guid id = default) => cluster.Kv.Client.PutAsync(
        Bucket, Key, writer.BytesRead, new KvPutOptions { ContentType = $"application/x-grain-state;write={revision}-{id:N}" });

    /// <summary>Replaces a write and its rival by the write, as the rival's activation would.</summary>
    private async Task RivalGivesWayAsync()
    {
        var both = await cluster.Kv.Client.GetAsync(Bucket, Key);
        var kept = both.Siblings.Single(static value => !value.ContentType.EndsWith($"-{Guid.Empty:N}", StringComparison.Ordinal));
        var options = new KvPutOptions { ContentType = kept.ContentType, Condition = KvCondition.Matches(both.ETag!) };
        await cluster.Kv.Client.PutAsync(Bucket, Key, kept.Bytes, options);
    }

    /// <summary>Adds 1 so many times. The first two writes are of one activation, and the third is of one that reads anew.</summary>
    private async Task OthersWriteAsync(int writes)
    {
        var state = await ReadAsync();
        for (var i = 0; i < writes; i++)
        {
            if (i == 2)
                state = await ReadAsync();
            state.State.Count++;
            await cluster.StorageOf("node-2").WriteStateAsync(StateName, _grain, state);
        }
    }

    private async Task<GrainState<Inventory>> ReadAsync()
    {
        var state = new GrainState<Inventory>();
        await cluster.StorageOf("node-2").ReadStateAsync(StateName, _grain, state);
        return state;
    }

    private sealed record Writer(
        GrainId Grain, IGrainStorage Storage, FaultyHandler Network, GrainState<Inventory> State, ReadOnlyMemory<byte> BytesRead)
    {
        /// <summary>Writes the count 100. Each step of the others runs before the writer gets one more answer.</summary>
        public Task WriteAsync(params Func<Task>[] others)
        {
            foreach (var step in others)
                Network.Meanwhile.Enqueue(step);
            State.State.Count = 100;
            return Storage.WriteStateAsync(StateName, Grain, State);
        }

        /// <summary>Makes a write that meets a fault, and cannot read what became of it.</summary>
        public async Task FailAsync(Fault fault)
        {
            Network.Expect(fault, Fault.RequestIsLost);
            await Assert.ThrowsAsync<KvException>(() => WriteAsync());
        }
    }
}

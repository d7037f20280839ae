using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.GrainStorage.Applications;
using OrleansKv.GrainStorage.Tables;

namespace OrleansKv.GrainStorage;

[Collection(TableCluster.Name)]
public sealed class LargeStateTests(TableCluster store) : IAsyncLifetime
{
    private const int Large = 1_200_000, PartsOfLarge = 5;
    private static readonly GrainId Grain = GrainId.Create("inventory", "a");

    private readonly OrleansApp _app = new(store.ConnectionString);
    private IGrainStorage _storage = null!;

    public async Task InitializeAsync() => _storage = await StartAsync();

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Fact]
    [Trait("Part", "long")]
    public async Task A_state_grows_and_shrinks_across_the_size_of_a_value_and_leaves_no_parts_behind()
    {
        var state = await ReadAsync();
        foreach (var (length, parts) in ((int, int)[])[(10, 0), (17 << 20, 69), (Large, PartsOfLarge), (1_000_000, 0), (Large, 5)])
        {
            await WriteAsync(state, length);
            Assert.Equal((state.State.Name, parts), ((await ReadAsync()).State.Name, await CountPartsAsync()));
        }

        await _storage.ClearStateAsync("stock", Grain, await ReadAsync());
        Assert.Equal((false, 0), ((await ReadAsync()).RecordExists, await CountPartsAsync()));
    }

    [Fact]
    public async Task A_small_state_takes_one_request_to_write_and_one_to_read()
    {
        var state = await ReadAsync();
        var before = _app.Network.Requests;
        await WriteAsync(state, 1_000_000);
        await ReadAsync();
        Assert.Equal(2, _app.Network.Requests - before);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_write_that_breaks_off_at_any_request_leaves_one_whole_state_and_the_next_one_cleans_up()
    {
        var state = await ReadAsync();
        await WriteAsync(state, Large);
        for (var (allowed, isBroken) = (0, true); isBroken; allowed++)
        {
            var (before, left) = (state.State.Name, allowed);
            _app.Network.OnAnswer = _ => Interlocked.Decrement(ref left) < 0 ? Network.Break() : Task.CompletedTask;
            _app.Network.OnRequest = _ => Volatile.Read(ref left) < 0 ? Network.Break() : Task.CompletedTask;
            var failure = await Record.ExceptionAsync(() => WriteAsync(state, Large));
            (_app.Network.OnAnswer, _app.Network.OnRequest, isBroken) = (null, null, left < 0);

            var (tried, found) = (state.State.Name, await ReadAsync());
            Assert.True(found.State.Name == tried || (failure is KvException && found.State.Name == before));
            state = found;
        }

        await WriteAsync(state, Large);
        Assert.Equal(PartsOfLarge, await CountPartsAsync());
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Of_two_writers_one_wins_and_a_reader_beside_them_gets_whole_states()
    {
        await WriteAsync(await ReadAsync(), Large);
        for (var round = 0; round < 8; round++)
        {
            var (one, other) = (await ReadAsync(), await ReadAsync());
            var (before, reading) = (one.State.Name, Task.Run(ReadAsync));
            var failures = await Task.WhenAll(
                Record.ExceptionAsync(() => WriteAsync(one, Large)), Record.ExceptionAsync(() => WriteAsync(other, Large)));
            Assert.IsType<InconsistentStateException>(Assert.Single(failures, static failure => failure is not null));
            var won = (failures[0] is null ? one : other).State.Name;
            Assert.True((await reading).State.Name is var read && (read == before || read == won));
            Assert.True(won == (await ReadAsync()).State.Name);
        }

        Assert.Equal(PartsOfLarge, await CountPartsAsync());
    }

    [Fact]
    public async Task A_reader_whose_parts_are_replaced_gets_the_new_state()
    {
        var state = await ReadAsync();
        await WriteAsync(state, Large);
        _app.Network.OnAnswer = _ =>
        {
            _app.Network.OnAnswer = null;
            return WriteAsync(state, Large);
        };
        var read = await ReadAsync();
        Assert.True(read.State.Name == state.State.Name);
    }

    [Fact]
    [Trait("Part", "slow")]
    public async Task A_missing_part_is_an_error_and_a_state_past_the_limit_changes_nothing()
    {
        var state = await ReadAsync();
        await WriteAsync(state, Large);
        Assert.Equal(KvCodes.ValueTooLarge, (await Assert.ThrowsAsync<KvException>(() => WriteAsync(state, 64 << 20))).Code);
        Assert.Equal(Large, (await ReadAsync()).State.Name.Length);

        var part = await store.Client.ListKeysAsync(_app.Service, new() { Prefix = "#part-" }).FirstAsync();
        await store.Client.DeleteAsync(_app.Service, part);
        Assert.Equal(KvCodes.ValueDamaged, (await Assert.ThrowsAsync<KvException>(ReadAsync)).Code);
    }

    [Fact]
    public async Task The_rights_to_read_and_write_are_enough()
    {
        await ReadAsync();
        var user = await store.WithRightsAsync(new Application { Bucket = _app.Service }, "read", "write");
        _storage = await StartAsync(user.Client(new()).AccessKey);
        var state = await ReadAsync();
        await WriteAsync(state, Large);
        await WriteAsync(state, 10);
        await Eventually.SoonAsync(async () => await CountPartsAsync() == 0, "the parts expire");
    }

    private async Task<IGrainStorage> StartAsync(string? accessKey = null)
    {
        var cluster = await _app.StartAsync(silo => silo.AddOrleansKvGrainStorageAsDefault(options => options.Bucket = _app.Service)
            .Services.PostConfigure<KvClientOptions>(options => options.AccessKey = accessKey ?? options.AccessKey));
        return cluster.Silos[0].ServiceProvider.GetRequiredService<IGrainStorage>();
    }

    private Task WriteAsync(GrainState<Inventory> state, int length)
    {
        state.State.Name = RandomNumberGenerator.GetHexString(length);
        return _storage.WriteStateAsync("stock", Grain, state);
    }

    private async Task<GrainState<Inventory>> ReadAsync()
    {
        var state = new GrainState<Inventory>();
        await _storage.ReadStateAsync("stock", Grain, state);
        return state;
    }

    private async Task<int> CountPartsAsync() => await store.Client.ListKeysAsync(_app.Service, new() { Prefix = "#part-" }).CountAsync();
}

using OrleansKv.Storage.Log;

namespace OrleansKv.AntiEntropy;

public sealed class LargeExchangeTests
{
    private readonly TestReplica _source;
    private readonly TestReplica _target;

    public LargeExchangeTests()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        (_source, _target) = (new TestReplica("node-0"), new TestReplica("node-1"));
    }

    [Theory]
    [InlineData(RangeExchange.BulkKeys, false, false, 2)]
    [InlineData(RangeExchange.BulkKeys - 1, false, false, 16)]
    [InlineData(RangeExchange.BulkKeys, true, false, 16)]
    [InlineData(RangeExchange.BulkKeys, false, true, 16)]
    public async Task Many_keys_move_fast_only_between_nodes_without_clients(int keys, bool atSource, bool atTarget, int fetches)
    {
        for (var i = 0; i < keys; i++) await _source.PutAsync(new("b", $"{i}"), "v");
        if (atSource) _source.Clients.Record(TimeSpan.Zero);
        if (atTarget) _target.Clients.Record(TimeSpan.Zero);

        var result = await _target.ExchangeAsync(_source);

        Assert.Equal(keys, result.Pulled);
        Assert.Equal(fetches, _source.Calls.Count(static call => call == "fetch"));
        Assert.Equal(fetches == 2 ? 0 : keys * RangeExchange.BytesPerKey, _target.PacedBytes - result.Bytes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Repair_adds_keys_while_the_reserve_lasts_and_always_updates_those_that_are_there(bool targetBegins)
    {
        for (var i = 0; i < 200; i++)
        {
            var set = await _source.PutAsync(new("b", $"{i}"), "old");
            if (i < 20) await _target.StoreAsync(new("b", $"{i}"), set);
            await _source.PutAsync(new("b", $"{i}"), "new");
        }

        _target.UseMemory(800);
        var failure = await Assert.ThrowsAsync<ExchangeFailedException>(ExchangeAsync);
        Assert.Contains("no memory", failure.Message, StringComparison.Ordinal);
        Assert.Equal(20, (await _target.ContentsAsync()).Count);
        for (var i = 0; i < 20; i++) Assert.Equal("new", await _target.Store.ValueAsync(new("b", $"{i}")));

        _target.UseMemory(700);
        await ExchangeAsync();
        Assert.Equal(await _source.ContentsAsync(), await _target.ContentsAsync());

        Task ExchangeAsync() =>
            (targetBegins ? _target : _source).ExchangeAsync(targetBegins ? _source : _target, new() { MaxListedKeys = 50 });
    }
}

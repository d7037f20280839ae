using OrleansKv.Primitives;
using OrleansKv.Primitives.Versioning;
using OrleansKv.Replicas;
using OrleansKv.Services.AntiEntropy;
using OrleansKv.Storage.Index;
using OrleansKv.Storage.Log;
using OrleansKv.Versioning;

namespace OrleansKv.AntiEntropy;

public sealed class LargeExchangeTests
{
    private readonly TestReplica _source;
    private readonly TestReplica _target;

    public LargeExchangeTests()
    {
        SynchronizationContext.SetSynchronizationContext(null);
        // Every node is a home replica, and so has a vote.
        (_source, _target) = (new TestReplica("node-0", null, ("b", 7)), new TestReplica("node-1", null, ("b", 7)));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Batches_grow_and_travel_packed_unless_the_replica_is_local(bool pulls, bool isLocal)
    {
        for (var i = 0; i < 5_000; i++) await _source.PutAsync(new("b", $"{i}"), "v");
        var (own, peer) = pulls ? (_target, _source) : (_source, _target);
        peer.IsLocal = isLocal;
        await own.ExchangeAsync(peer);
        Assert.Equal(await _source.ContentsAsync(), await _target.ContentsAsync());
        Assert.InRange(peer.Calls.Count, 10, 50);
        Assert.Equal(!isLocal, peer.Calls.Contains(pulls ? "fetch packed" : "repair packed"));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task A_batch_that_reaping_overtakes_is_read_again_without_the_reaped_key(bool pulls, bool isLocal)
    {
        foreach (var key in new[] { "kept", "reaped" }) await _source.StoreAsync(new("b", key), RegisterRecords.MarkOf(1));
        _target.IsLocal = isLocal;
        _target.Before = async () =>
        {
            if (_target.Calls[^1] is not ("repair" or "repair packed")) return;
            _target.Before = null;
            _target.RaiseTicket();
            await _source.StoreAsync(new("b", "reaped"), VersionSet.Empty);
        };
        await (pulls ? _target.ExchangeAsync(_source) : _source.ExchangeAsync(_target));
        Assert.Equal(["b/kept"], (await _target.ContentsAsync()).Keys);
    }

    [Theory]
    [InlineData(RangeExchange.MaxRereads, false)]
    [InlineData(RangeExchange.MaxRereads + 1, true)]
    public async Task A_batch_is_not_read_again_without_end(int refusals, bool fails)
    {
        await _source.StoreAsync(new("b", "k"), RegisterRecords.MarkOf(1));
        _target.Before = () =>
        {
            if (_target.Calls[^1] is "repair" or "repair packed" && refusals-- > 0) _target.RaiseTicket();
            return Task.CompletedTask;
        };
        Assert.Equal(fails, await Record.ExceptionAsync(() => _target.ExchangeAsync(_source)) is ExchangeFailedException);
    }

    [Theory]
    [InlineData(300, 2_048)]
    [InlineData(3_000, 2_048)]
    [InlineData(3_000, 100_000)]
    public async Task A_few_differences_in_large_leaves_are_repaired_without_listing_the_other_keys(int keysPerLeaf, int maxListed)
    {
        var keys = Enumerable.Range(0, int.MaxValue).Select(static i => new ObjectKey("b", $"{i}"))
            .Where(static key => RangeKeys.LeafOf(KeyHash.Of(key)) is 0 or 7).Take(2 * keysPerLeaf).ToList();
        foreach (var key in keys[2..]) await _target.StoreAsync(key, await _source.PutAsync(key, "v"));
        await _source.PutAsync(keys[0], "only here");
        await _target.PutAsync(keys[1], "only there");
        await _source.PutAsync(keys[2], "newer here");
        await _target.PutAsync(keys[3], "newer there");

        var result = await _source.ExchangeAsync(_target, new() { MaxListedKeys = maxListed });

        Assert.Equal(await _source.ContentsAsync(), await _target.ContentsAsync());
        Assert.Equal((2 * keysPerLeaf, 4), ((await _target.ContentsAsync()).Count, result.Differing));
        Assert.InRange(result.Bytes, 1, 4_000 + (2 * keysPerLeaf));
    }

    [Fact]
    public async Task Nothing_is_pushed_to_a_node_that_is_about_to_fetch_the_range()
    {
        await _source.PutAsync(new("b", "k"), "v");
        _target.AwaitsCopy = true;
        Assert.True((await _source.ExchangeAsync(_target)).IsPostponed);
        Assert.Equal(1, (await _target.ExchangeAsync(_source)).Pulled);
        Assert.False((await _source.ExchangeAsync(_target)).IsPostponed);
    }

    [Fact]
    public async Task Keys_to_hand_over_are_listed_once_each_in_bounded_pages()
    {
        for (var i = 0; i < 2_000; i++) await _source.PutAsync(new("b", $"{i}"), "v");
        var listed = new List<KeyDigest>();
        for (var leaf = 0; leaf < MerkleTree.Leaves;)
        {
            var page = await _source.ListForeignPageAsync(1, 7, [], getHints: false, leaf, maxKeys: 100);
            Assert.InRange(page.Keys.Length, 1, 100);
            listed.AddRange(page.Keys);
            leaf = page.NextLeaf;
        }

        Assert.Equal((2_000, 2_000), (listed.Count, listed.Distinct().Count()));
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

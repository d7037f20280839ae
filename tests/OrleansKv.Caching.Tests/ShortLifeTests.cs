using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Caching.Fixtures;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>Lives that count to the millisecond, in both caches.</summary>
[Collection(CacheClusterTests.Name)]
public sealed class ShortLifeTests(CacheCluster cluster)
{
    private readonly string _key = Guid.NewGuid().ToString();

    [Theory]
    [InlineData(251)]
    [InlineData(999)]
    [InlineData(1_000)]
    public async Task An_entry_lives_exactly_its_time(int life)
    {
        var cache = cluster.Host();
        await cache.SetAsync(_key, [1], new() { AbsoluteExpirationRelativeToNow = Ms(life) });
        cluster.Pass(Ms(life - 1));
        Assert.Equal([1], await cache.GetAsync(_key));
        cluster.Pass(Ms(1));
        Assert.Null(await cache.GetAsync(_key));
    }

    [Fact]
    public async Task A_life_of_a_quarter_second_removes_the_entry_at_once()
    {
        var cache = cluster.Host();
        DistributedCacheEntryOptions[] lives = [new() { SlidingExpiration = Ms(250) }, new() { AbsoluteExpirationRelativeToNow = Ms(250) }];
        foreach (var life in lives)
        {
            await cache.SetAsync(_key, [1]);
            await cache.SetAsync(_key, [2], life);
            Assert.Null(await cache.GetAsync(_key));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public async Task A_sliding_life_below_a_second_ends_when_the_uses_do(int uses)
    {
        var cache = cluster.Host();
        await cache.SetAsync(_key, [1], new() { SlidingExpiration = Ms(400) });
        for (var i = 0; i < uses; i++)
        {
            cluster.Pass(Ms(399));
            Assert.Equal([1], await cache.GetAsync(_key));
        }
        cluster.Pass(Ms(463));
        await cache.RefreshAsync(_key);
        Assert.Null(await cache.GetAsync(_key));
    }

    [Theory]
    [InlineData(1_000, false, false)]
    [InlineData(1_000, true, false)]
    [InlineData(1_000, false, true)]
    [InlineData(600, false, false)]
    [InlineData(600, true, true)]
    public async Task A_sliding_entry_in_use_lives_exactly_until_its_absolute_expiry(int sliding, bool overOrleans, bool isLinearizable)
    {
        var properties = await cluster.Client.GetBucketAsync(_key);
        if (isLinearizable) await cluster.Client.PutBucketAsync(_key, properties with { Consistency = KvConsistency.Linearizable });
        var cache = cluster.Host(configure: options => options with { Bucket = _key }, overOrleans: overOrleans);
        // Late in a second, where Last-Modified is furthest off.
        cluster.Pass(Ms(1_900 - cluster.Now.Millisecond));
        await cache.SetAsync(_key, [1], new() { SlidingExpiration = Ms(sliding), AbsoluteExpirationRelativeToNow = Ms(3_000) });
        foreach (var pause in new[] { 500, 500, 500, 500, 500, 499 })
        {
            cluster.Pass(Ms(pause));
            Assert.Equal([1], await cache.GetAsync(_key));
        }
        cluster.Pass(Ms(1));
        Assert.Null(await cache.GetAsync(_key));
    }

    [Theory]
    [InlineData(100)]
    [InlineData(100, "a", "b")]
    [InlineData(1_000)]
    [InlineData(1_000, "a")]
    public async Task A_response_goes_through_buffers_and_lives_exactly_its_time(int life, params string[] tags)
    {
        var (store, source, target) = (Responses(), new Pipe(), new Pipe());
        byte[] response = [.. Enumerable.Range(0, 10_000).Select(static i => (byte)i)];
        await source.Writer.WriteAsync(response);
        var segments = (await source.Reader.ReadAsync()).Buffer;
        Assert.False(segments.IsSingleSegment);

        await store.SetAsync(_key, segments, tags, Ms(life), default);
        cluster.Pass(Ms(life - 1));
        Assert.True(await store.TryGetAsync(_key, target.Writer, default));
        cluster.Pass(Ms(1));
        Assert.False(await store.TryGetAsync(_key, target.Writer, default));
        Assert.True(target.Reader.TryRead(out var read));
        Assert.Equal(response, read.Buffer.ToArray());
    }

    [Fact]
    public async Task Entries_in_the_released_formats_are_read_renewed_and_evicted()
    {
        var (cache, store) = (cluster.Host(), Responses());
        await cache.SetAsync(_key, [0]);
        var put = new KvPutOptions { ContentType = "application/octet-stream; sliding=1000; total=2000", Ttl = Ms(1_063) };
        await cluster.Client.PutAsync("cache", _key, new byte[] { 7 }, put);
        foreach (var isThere in new[] { true, true, false })
        {
            cluster.Pass(Ms(900));
            Assert.Equal(isThere, await cache.GetAsync(_key) is [7]);
        }

        put = put with { ContentType = "application/octet-stream; tagged=1" };
        await cluster.Client.PutAsync("cache", $"response:{_key}", new byte[] { 1, 1, (byte)'t', 0, 7 }, put);
        Assert.Equal([7], await store.GetAsync(_key, default));
        await store.EvictByTagAsync("t", default);
        Assert.Null(await store.GetAsync(_key, default));
    }

    [Fact]
    public async Task The_latest_entry_of_a_second_is_found_after_the_bucket_was_dropped()
    {
        var cache = cluster.Host(configure: options => options with { Bucket = _key });
        await cache.SetAsync(_key, [0]);
        await cluster.Client.DropBucketAsync(_key).WaitAsync(TimeSpan.FromSeconds(30));
        cluster.Pass(Ms(2_000 - cluster.Now.Millisecond));
        for (byte value = 1; value <= 3; value++)
        {
            cluster.Pass(Ms(1));
            await cache.SetAsync(_key, [value]);
            Assert.Equal([value], (await cache.GetAsync(_key))!);
        }
    }

    private static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private IOutputCacheBufferStore Responses() => (IOutputCacheBufferStore)new ServiceCollection()
        .AddSingleton<IKvClient>(cluster.Client)
        .AddOrleansKvOutputCache(static options => options with { Bucket = "cache", Timeout = Ms(30_000), ThrowOnFailure = true })
        .BuildServiceProvider().GetRequiredService<IOutputCacheStore>();
}

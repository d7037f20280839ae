using System.Buffers;
using System.Text;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Caching.Fixtures;
using OrleansKv.Client;
using OrleansKv.Coordination;
using OrleansKv.Versioning;

namespace OrleansKv.Caching;

/// <summary>
/// What the documentation of <see cref="IDistributedCache"/> and <see cref="IBufferDistributedCache"/> promises, with all ways to call it.
/// </summary>
[Collection(CacheClusterTests.Name)]
public sealed class DistributedCacheTests(CacheCluster cluster)
{
    private static readonly DistributedCacheEntryOptions Forever = new();

    private readonly string _key = Guid.NewGuid().ToString();

    [Fact]
    public async Task A_cache_with_a_size_limit_takes_ten_times_as_much_and_keeps_what_expires_last()
    {
        var cache = cluster.Host(configure: options => options with { Bucket = _key, SizeLimit = 20_000, ThrowOnFailure = true });
        for (var i = 0; i < 100; i++)
            await cache.SetAsync($"{i}", new byte[2_000], new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(1 + i) });

        Assert.InRange((await cluster.Client.GetBucketUsageAsync(_key)).Bytes, 15_000, 24_000);
        Assert.Null(await cache.GetAsync("0"));
        Assert.NotNull(await cache.GetAsync("99"));
    }

    [Fact]
    public async Task A_cache_works_in_a_linearizable_bucket()
    {
        var properties = await cluster.Client.GetBucketAsync(_key) with { Consistency = Consistency.Linearizable };
        await cluster.Client.PutBucketAsync(_key, properties);
        var cache = cluster.Host(configure: options => options with { Bucket = _key });
        await cache.SetAsync(_key, [1], new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(10) });
        for (var i = 0; i < 2; i++)
        {
            cluster.Pass(TimeSpan.FromMinutes(7));
            Assert.Equal([1], await cache.GetAsync(_key));
        }
        await cache.RemoveAsync(_key);
        Assert.Null(await cache.GetAsync(_key));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_one_host_has_set_another_one_finds_replaces_and_removes(bool overOrleans)
    {
        var (one, other) = (cluster.Host(overOrleans: overOrleans), cluster.Host());
        Assert.Null(await one.GetAsync(_key));
        await one.SetAsync(_key, [1, 2], Forever);
        Assert.Equal([1, 2], await other.GetAsync(_key));
        await other.SetAsync(_key, [], Forever);
        Assert.Empty((await one.GetAsync(_key))!);
        await one.RemoveAsync(_key);
        Assert.Null(await other.GetAsync(_key));
        await one.RemoveAsync(_key);
        await one.RefreshAsync(_key);
    }

    [Fact]
    public void The_methods_that_block_do_the_same()
    {
        var cache = cluster.Host();
        cache.Set(_key, [1, 2], new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(1) });
        Assert.Equal([1, 2], cache.Get(_key));
        cache.Refresh(_key);
        cache.Remove(_key);
        Assert.Null(cache.Get(_key));
    }

    [Fact]
    public async Task Buffers_of_the_caller_are_read_and_filled()
    {
        var cache = cluster.Host();
        var first = new Segment("hel"u8.ToArray());
        var parts = new ReadOnlySequence<byte>(first, 0, first.Append("lo"u8.ToArray()), 2);
        var found = new ArrayBufferWriter<byte>();
        Assert.False(await cache.TryGetAsync(_key, found));
        await cache.SetAsync(_key, parts, Forever);
        Assert.True(await cache.TryGetAsync(_key, found));
        cache.Set(_key, new ReadOnlySequence<byte>(" there"u8.ToArray()), Forever);
        Assert.True(cache.TryGet(_key, found));
        Assert.Equal("hello there", Encoding.UTF8.GetString(found.WrittenSpan));
    }

    [Fact]
    public async Task What_the_caller_does_with_an_array_changes_no_entry()
    {
        var cache = cluster.Host(overOrleans: true);
        byte[] value = [1, 2];
        await cache.SetAsync(_key, value, Forever);
        value[0] = 9;
        (await cache.GetAsync(_key))![1] = 9;
        Assert.Equal([1, 2], await cache.GetAsync(_key));
    }

    [Fact]
    public async Task Arguments_that_are_null_are_refused()
    {
        var cache = cluster.Host();
        await Assert.ThrowsAsync<ArgumentNullException>("key", () => cache.GetAsync(null!));
        await Assert.ThrowsAsync<ArgumentNullException>("key", () => cache.SetAsync(null!, [], Forever));
        await Assert.ThrowsAsync<ArgumentNullException>("value", () => cache.SetAsync(_key, null!, Forever));
        await Assert.ThrowsAsync<ArgumentNullException>("options", () => cache.SetAsync(_key, [], null!));
        await Assert.ThrowsAsync<ArgumentNullException>("key", () => cache.RefreshAsync(null!));
        await Assert.ThrowsAsync<ArgumentNullException>("key", () => cache.RemoveAsync(null!));
        await Assert.ThrowsAsync<ArgumentNullException>("destination", async () => await cache.TryGetAsync(_key, null!));
        Assert.Throws<ArgumentNullException>("key", () => cache.Get(null!));
        Assert.Throws<ArgumentNullException>("value", () => cache.Set(_key, null!, Forever));
    }

    [Fact]
    public async Task Any_text_is_a_key_of_its_own()
    {
        var cache = cluster.Host(configure: static options => options with { KeyPrefix = "any:" });
        string[] keys = ["", ".", "..", "a/b", "a\0b", "a\0c", "\ud800", "\ud801", "caf\u00e9", new('k', 1_020), new('k', 1_021), new('k', 5_000), new('\u20ac', 340), new('\u20ac', 341)];
        for (var i = 0; i < keys.Length; i++)
            await cache.SetAsync(keys[i], [(byte)i], Forever);
        for (var i = 0; i < keys.Length; i++)
            Assert.Equal(new[] { (byte)i }, await cache.GetAsync(keys[i]));

        // Nor is the name that a long key has in the store.
        await foreach (var name in cluster.Client.ListKeysAsync("cache", new() { Prefix = "any:#" }))
            Assert.Null(await cache.GetAsync(name["any:".Length..]));
    }

    [Fact]
    public async Task Caches_with_other_prefixes_or_buckets_are_apart()
    {
        var cache = cluster.Host();
        await cache.SetAsync(_key, [1], Forever);
        Assert.Null(await cluster.Host(configure: static options => options with { KeyPrefix = "app:" }).GetAsync(_key));
        Assert.Null(await cluster.Host(configure: static options => options with { Bucket = "app" }).GetAsync(_key));
    }

    [Fact]
    public async Task Hosts_that_start_at_the_same_time_make_one_bucket_that_keeps_the_last_write()
    {
        var bucket = $"b-{Guid.NewGuid():N}";
        var hosts = Enumerable.Range(0, 8).Select(_ => cluster.Host(configure: options => options with { Bucket = bucket })).ToArray();
        await Task.WhenAll(hosts.SelectMany((host, i) => new[] { host.SetAsync(_key, [(byte)i], Forever), host.SetAsync($"{i}", [(byte)i], Forever) }));
        var properties = await cluster.Client.GetBucketAsync(bucket);
        Assert.Equal((ConflictPolicy.LastWriteWins, QuorumSize.Quorum, QuorumSize.Quorum), (properties.Conflict, properties.R, properties.W));
        Assert.Single((await cluster.Client.GetAsync(bucket, _key)).Siblings);
        Assert.Equal([7], await hosts[0].GetAsync("7"));
    }

    [Fact]
    public async Task A_bucket_with_siblings_is_refused_and_stays_as_it_is_until_its_owner_changes_it()
    {
        var bucket = $"b-{Guid.NewGuid():N}";
        await Task.WhenAll(cluster.Client.PutAsync(bucket, "cart", new byte[1]), cluster.Client.PutAsync(bucket, "cart", new byte[2]));
        var before = await cluster.Client.GetBucketAsync(bucket);
        var host = cluster.Host(configure: options => options with { Bucket = bucket });

        var refusal = await Assert.ThrowsAsync<KvException>(() => host.SetAsync(_key, [1], Forever));

        Assert.Contains($"kv bucket {bucket} conflict=lww --yes", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, await cluster.Client.GetBucketAsync(bucket));
        Assert.Equal(2, (await cluster.Client.GetAsync(bucket, "cart")).Siblings.Length);
        await cluster.Client.PutBucketAsync(bucket, before with { Conflict = ConflictPolicy.LastWriteWins, DiscardSiblings = true });
        await host.SetAsync(_key, [1], Forever);
    }

    [Fact]
    public async Task A_bucket_that_keeps_the_last_write_already_stays_as_it_is()
    {
        var bucket = $"b-{Guid.NewGuid():N}";
        var own = await cluster.Client.GetBucketAsync(bucket) with { Conflict = ConflictPolicy.LastWriteWins, R = new QuorumSize(QuorumKind.Count, 1), Ttl = TimeSpan.FromDays(7) };
        await cluster.Client.PutBucketAsync(bucket, own);
        await cluster.Host(configure: options => options with { Bucket = bucket }).SetAsync(_key, [1], Forever);
        Assert.Equal(own, await cluster.Client.GetBucketAsync(bucket));
        Assert.NotNull((await cluster.Client.GetAsync(bucket, _key)).Value!.ExpiresAt);
    }

    [Fact]
    public async Task An_application_can_name_the_client()
    {
        static KvCacheOptions Named(KvCacheOptions options) =>
            options with { Client = "prices", Timeout = TimeSpan.FromSeconds(30), ThrowOnFailure = true };
        await using var services = new ServiceCollection().AddKeyedSingleton<IKvClient>("prices", cluster.Client)
            .AddOrleansKvCache(Named).AddOrleansKvOutputCache(Named).BuildServiceProvider();
        await services.GetRequiredService<IDistributedCache>().SetAsync(_key, [1], Forever);
        Assert.Equal([1], await cluster.Host().GetAsync(_key));
        var responses = services.GetRequiredService<IOutputCacheStore>();
        await responses.SetAsync(_key, [2], null, TimeSpan.FromMinutes(1), CancellationToken.None);
        Assert.Equal([2], await responses.GetAsync(_key, CancellationToken.None));
    }

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        public Segment(byte[] bytes) => Memory = bytes;

        public Segment Append(byte[] bytes)
        {
            var next = new Segment(bytes) { RunningIndex = RunningIndex + Memory.Length };
            Next = next;
            return next;
        }
    }
}

using System.Net;
using System.Text;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Caching.Fixtures;
using OrleansKv.Caching.Hybrid;
using OrleansKv.Client;

namespace OrleansKv.Caching;

/// <summary>Two servers with Microsoft's HybridCache, on a real cluster.</summary>
[Collection(CacheClusterTests.Name)]
public sealed class InvalidationTests : IDisposable
{
    private readonly string _bucket = "b-" + Guid.NewGuid().ToString("N");
    private readonly Server _a, _b;

    public InvalidationTests(CacheCluster cluster) => (_a, _b) = (new(cluster.Url, _bucket), new(cluster.Url, _bucket));

    public void Dispose()
    {
        _a.Services.Dispose();
        _b.Services.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1000)]
    public async Task Sets_removals_and_tags_evict_on_the_other_server_also_under_hashed_names(int length)
    {
        var name = new string('ä', length);
        await ShareAsync(name, "1");
        await ShareAsync(name, "2");
        await _a.Cache.RemoveAsync(name);
        await _b.SeesAsync(name, null);

        await ShareAsync("bystander", "stays", "other");
        await ShareAsync(name, "3", "first", name);
        await _a.Cache.RemoveByTagAsync(name);
        Assert.Null(await _a.PeekAsync(name));
        await _b.SeesAsync(name, null);
        await ShareAsync(name, "4", name);
        Assert.Equal("stays", await _b.PeekAsync("bystander"));

        await _a.Cache.RemoveByTagAsync("*");
        await _b.SeesAsync("bystander", null);
        Assert.Equal(0, _b.Writes);
    }

    [Fact]
    public async Task A_value_is_made_once_and_then_served_from_memory()
    {
        var made = 0;
        for (var i = 0; i < 20; i++) Assert.Equal("1", await _a.Cache.GetOrCreateAsync("k", _ => ValueTask.FromResult($"{++made}")));
        await _b.SeesAsync("k", "1");
        await SettleAsync("k");
        Assert.Equal("1", await _b.PeekAsync("k", HybridCacheEntryFlags.DisableDistributedCache));
    }

    [Fact]
    public async Task Copies_that_are_only_local_are_evicted_too()
    {
        await ShareAsync("ready", "yes");
        var local = new HybridCacheEntryOptions { Flags = HybridCacheEntryFlags.DisableDistributedCache };
        foreach (var key in new[] { "k", "tagged" }) await _b.Cache.GetOrCreateAsync(key, _ => ValueTask.FromResult("v"), local, [key]);
        GC.Collect();
        await _a.Cache.RemoveByTagAsync("tagged");
        await _b.SeesAsync("tagged", null);
        Assert.Equal("v", await _b.PeekAsync("k"));
        await _a.Cache.RemoveAsync("k");
        await _b.SeesAsync("k", null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_that_is_overtaken_by_an_eviction_leaves_no_copy(bool canCancel)
    {
        await _a.Cache.SetAsync("k", "old");
        _b.DuringRead = async () =>
        {
            await _a.Cache.SetAsync("k", "new");
            await SettleAsync();
        };
        using var cancel = new CancellationTokenSource();
        Assert.Equal("old", await _b.PeekAsync("k", token: canCancel ? cancel.Token : default));
        await _b.SeesAsync("k", "new");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Changes_during_a_lost_connection_evict_afterwards_and_other_entries_stay(bool expires)
    {
        var memory = _b.Services.GetRequiredService<IMemoryCache>();
        memory.Set("mine", "kept", new MemoryCacheEntryOptions { Size = 1 });
        await ShareAsync("k", "old");
        await ShareAsync("tagged", "old", "tag");
        await SettleAsync("k", "tagged");

        _b.IsCut = true;
        foreach (var key in new[] { "k", "mine" }) await _a.Cache.SetAsync(key, "new");
        await _a.Cache.RemoveByTagAsync("tag");
        await Eventually.TrueAsync(() => Task.FromResult(_b.Failures > 1), "the watch has failed");
        Assert.Equal("old", await _b.PeekAsync("k"));
        (_b.ExpiresCursor, _b.IsCut) = (expires, false);

        await _b.SeesAsync("k", "new");
        await _b.SeesAsync("tagged", null);
        await ShareAsync("k", "newer");
        Assert.Equal("kept", memory.Get("mine"));
    }

    [Fact]
    public async Task A_change_that_the_feed_has_missed_while_it_was_off_evicts_too()
    {
        await ShareAsync("k", "old");
        await SettleAsync("k");
        _b.IsCut = true;
        var client = _a.Services.GetRequiredService<IKvClient>();
        await client.PutBucketAsync(_bucket, await client.GetBucketAsync(_bucket) with { Changes = false });
        await _a.Cache.SetAsync("k", "new");
        await Eventually.TrueAsync(async () => (await client.GetBucketAsync(_bucket)).Changes, "the cache has switched the feed on again");
        _b.IsCut = false;
        await _b.SeesAsync("k", "new");
        await ShareAsync("k", "newer");
    }

    [Fact]
    public async Task A_writer_that_was_cut_off_is_told_and_invalidates_when_it_is_back()
    {
        string[] keys = ["set", "removed", "tagged"];
        foreach (var key in keys) await ShareAsync(key, "old", key);
        _a.IsCut = true;
        await Assert.ThrowsAsync<KvException>(async () => await _a.Cache.SetAsync("set", "new"));
        await Assert.ThrowsAsync<KvException>(async () => await _a.Cache.RemoveAsync("removed"));
        await Assert.ThrowsAsync<KvException>(async () => await _a.Cache.RemoveByTagAsync("tagged"));
        _a.IsCut = false;
        foreach (var key in keys) await _b.SeesAsync(key, null);
    }

    [Fact]
    public async Task A_server_that_starts_without_the_cluster_works_and_drops_its_copies_later()
    {
        _b.IsCut = true;
        Assert.Equal("own", await _b.Cache.GetOrCreateAsync("k", _ => ValueTask.FromResult("own")));
        await _a.Cache.SetAsync("k", "shared");
        _b.IsCut = false;
        await _b.SeesAsync("k", "shared");
    }

    [Fact]
    public void It_says_what_must_come_first() => Assert.Contains(
        "AddHybridCache", Assert.Throws<InvalidOperationException>(new ServiceCollection().AddOrleansKvCacheInvalidation).Message);

    [Fact]
    public void A_header_with_a_local_size_is_read_and_a_cut_or_later_one_is_refused()
    {
        byte[] header = [3, 2, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 1, 9, 9, 9, 1, 1, (byte)'k', 1, (byte)'t'];
        Assert.Equal((7, "t"), (EntryHeader.Read(header).CreatedAt, EntryHeader.Read(header).Tags.Single()));
        for (var length = 0; length < header.Length; length++)
            Assert.Throws<InvalidDataException>(() => EntryHeader.Read(header[..length]));
        Assert.Throws<InvalidDataException>(() => EntryHeader.Read([3, 3, .. header[2..]]));
    }

    private async Task ShareAsync(string key, string value, params string[] tags)
    {
        await _a.Cache.SetAsync(key, value, tags: tags);
        await _b.SeesAsync(key, value);
    }

    /// <summary>Lets the feed's repeats of earlier changes pass, and then has the second server make copies.</summary>
    private async Task SettleAsync(params string[] keys)
    {
        for (var round = 0; round < 5; round++) await ShareAsync("marker", $"{round}");
        foreach (var key in keys) await _b.PeekAsync(key);
    }

    /// <summary>An application, and its network.</summary>
    private sealed class Server : DelegatingHandler
    {
        public volatile bool IsCut, ExpiresCursor;
        public int Writes, Failures;
        public Func<Task>? DuringRead;

        public Server(Uri url, string bucket) : base(new SocketsHttpHandler { AllowAutoRedirect = false })
        {
            var services = new ServiceCollection().AddMemoryCache(static memory => memory.SizeLimit = 1_000_000);
            var patience = TimeSpan.FromSeconds(60);
            services.AddOrleansKvHttp(options => options with { Endpoints = [url], CreateHttpHandler = () => this, MaxRetries = 0 });
            services.AddOrleansKvCache(options => options with { Bucket = bucket, KeyPrefix = "shop:", Timeout = patience });
            services.AddHybridCache();
            Services = services.AddOrleansKvCacheInvalidation().AddOrleansKvCacheInvalidation().BuildServiceProvider();
        }

        public ServiceProvider Services { get; }

        public HybridCache Cache => Services.GetRequiredService<HybridCache>();

        public async Task<string?> PeekAsync(string key, HybridCacheEntryFlags flags = default, CancellationToken token = default) =>
            await Cache.GetOrCreateAsync<string?>(
                key, static _ => default, new() { Flags = flags | HybridCacheEntryFlags.DisableUnderlyingData }, null, token);

        public Task SeesAsync(string key, string? value) =>
            Eventually.TrueAsync(async () => await PeekAsync(key) == value, $"the server sees {value ?? "nothing"}");

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            FailIfCut();
            var path = request.RequestUri!.AbsolutePath;
            if (ExpiresCursor && path.EndsWith("/changes", StringComparison.Ordinal))
            {
                ExpiresCursor = false;
                var problem = new StringContent("""{"code":"cursor-expired"}""", Encoding.UTF8, "application/problem+json");
                return new(HttpStatusCode.Gone) { Content = problem };
            }
            var answer = await base.SendAsync(request, cancellationToken);
            if (path.Contains("/keys/", StringComparison.Ordinal))
            {
                if (request.Method != HttpMethod.Get) Interlocked.Increment(ref Writes);
                else if (Interlocked.Exchange(ref DuringRead, null) is { } others) await others();
            }
            FailIfCut();
            return answer;
        }

        private void FailIfCut()
        {
            if (!IsCut) return;
            Interlocked.Increment(ref Failures);
            throw new HttpRequestException(HttpRequestError.ConnectionError);
        }
    }
}

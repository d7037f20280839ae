using System.Collections.Immutable;
using System.Net;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Caching;

/// <summary>What an application has of a cache that is away.</summary>
public sealed class FailureTests
{
    private static readonly DistributedCacheEntryOptions Forever = new();

    private readonly ManualTime _time = new();
    private readonly RecordingLogger _log = new();
    private readonly TaskCompletionSource _givenUp = new();
    private Func<Task<HttpResponseMessage>> _answer = static () => throw new HttpRequestException(HttpRequestError.ConnectionError);

    private IEnumerable<string> Warnings => _log.Entries.Where(static entry => entry.Event.Id == 6100).Select(static entry => entry.Message);

    [Fact]
    public async Task With_tolerance_a_cluster_that_cannot_be_reached_has_no_entries_and_no_errors()
    {
        var cache = Cache(Tolerant);
        Assert.Null(await cache.GetAsync("k"));
        Assert.Null(cache.Get("k"));
        await cache.SetAsync("k", [1], Forever);
        await cache.RefreshAsync("k");
        await cache.RemoveAsync("k");
    }

    [Fact]
    public async Task The_trouble_is_logged_once_and_then_counted()
    {
        var cache = Cache(Tolerant);
        for (var i = 0; i < 5; i++)
            await cache.GetAsync("k");
        Assert.EndsWith(": 1", Assert.Single(Warnings), StringComparison.Ordinal);
        _time.Advance(TimeSpan.FromMinutes(1) - TimeSpan.FromTicks(1));
        await cache.GetAsync("k");
        Assert.Single(Warnings);
        _time.Advance(TimeSpan.FromTicks(1));
        await cache.GetAsync("k");
        Assert.EndsWith(": 6", Warnings.Last(), StringComparison.Ordinal);
        Assert.DoesNotContain(Warnings, static warning => warning.Contains("'k'", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_cluster_that_does_not_answer_is_waited_for_so_long_and_no_longer()
    {
        var never = new TaskCompletionSource<HttpResponseMessage>();
        _answer = () => never.Task;
        var call = Cache(static options => Tolerant(options) with { Timeout = TimeSpan.FromSeconds(2) }).GetAsync("k");
        _time.Advance(TimeSpan.FromSeconds(2) - TimeSpan.FromTicks(1));
        Assert.False(call.IsCompleted);
        _time.Advance(TimeSpan.FromTicks(1));
        Assert.Null(await call);
    }

    [Fact]
    public async Task Failures_are_thrown_by_default()
    {
        var cache = Cache();
        Assert.Equal(KvCodes.ClusterUnavailable, (await Assert.ThrowsAsync<KvException>(() => cache.GetAsync("k"))).Code);
        await Assert.ThrowsAsync<KvException>(() => cache.SetAsync("k", [1], Forever));
        Assert.Throws<KvException>(() => cache.Remove("k"));
        var never = new TaskCompletionSource<HttpResponseMessage>();
        _answer = () => never.Task;
        var call = cache.GetAsync("k");
        _time.Advance(TimeSpan.FromSeconds(3));
        await Assert.ThrowsAsync<TimeoutException>(() => call);
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_write_that_was_given_up_is_not_made_later()
    {
        var never = new TaskCompletionSource<HttpResponseMessage>();
        _answer = () => never.Task;
        var call = Cache(Tolerant).SetAsync("k", [1], Forever);
        _time.Advance(TimeSpan.FromSeconds(3));
        await call;
        await _givenUp.Task.WaitAsync(TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task An_entry_that_was_read_is_there_also_when_it_cannot_be_renewed()
    {
        var services = new ServiceCollection().AddSingleton<IKvClient>(new ClientWithoutTouch(_time.GetUtcNow()));
        services.AddSingleton<TimeProvider>(_time).AddOrleansKvCache(static options => options with { ThrowOnFailure = true });
        await using var provider = services.BuildServiceProvider();
        Assert.Equal([7], await provider.GetRequiredService<IDistributedCache>().GetAsync("k"));
    }

    [Fact]
    public async Task What_the_caller_cancels_ends_so_and_is_no_trouble()
    {
        var never = new TaskCompletionSource<HttpResponseMessage>();
        _answer = () => never.Task;
        using var cancelled = new CancellationTokenSource();
        var call = Cache().GetAsync("k", cancelled.Token);
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        Assert.Empty(Warnings);
    }

    [Fact]
    public async Task A_value_that_is_too_large_is_the_applications_own_mistake() =>
        Assert.Equal(KvCodes.ValueTooLarge, (await Assert.ThrowsAsync<KvException>(() => Cache(answer: HttpStatusCode.OK).SetAsync("k", new byte[1_048_577], Forever))).Code);

    [Theory]
    [InlineData("", "", 1_000, nameof(KvCacheOptions.Bucket))]
    [InlineData("a b", "", 1_000, nameof(KvCacheOptions.Bucket))]
    [InlineData("b", "caf\u00e9", 1_000, nameof(KvCacheOptions.KeyPrefix))]
    [InlineData("b", "", 9, nameof(KvCacheOptions.Timeout))]
    [InlineData("b", "", 10, null)]
    [InlineData("b", "", 60_000, null)]
    [InlineData("b", "", 60_001, nameof(KvCacheOptions.Timeout))]
    public void Settings_are_checked_when_the_cache_is_added(string bucket, string prefix, int timeout, string? wrong)
    {
        foreach (var length in new[] { 0, 1 })
        {
            var services = new ServiceCollection();
            KvCacheOptions Change(KvCacheOptions options) => options with { Bucket = bucket, KeyPrefix = prefix, Timeout = TimeSpan.FromMilliseconds(timeout) };
            var thrown = Record.Exception(() => length == 0 ? services.AddOrleansKvCache(Change) : services.AddOrleansKvOutputCache(Change));
            if (wrong is null)
                Assert.Null(thrown);
            else
                Assert.StartsWith(wrong, Assert.IsType<ArgumentException>(thrown).Message, StringComparison.Ordinal);
        }
    }

    private static KvCacheOptions Tolerant(KvCacheOptions options) => options with { ThrowOnFailure = false };

    private IDistributedCache Cache(Func<KvCacheOptions, KvCacheOptions>? configure = null, HttpStatusCode? answer = null)
    {
        if (answer is { } status)
            _answer = () => Task.FromResult(new HttpResponseMessage(status) { Content = new StringContent("""{"n":3,"r":"quorum","w":"quorum","conflict":"lww","consistency":"eventual","ttl":null}""") });
        var services = new ServiceCollection();
        services.AddSingleton<TimeProvider>(_time);
        services.AddLogging(logging => logging.AddProvider(_log));
        services.AddOrleansKv(options => options with { MaxRetries = 0, CreateHttpHandler = () => new Handler(() => _answer(), _givenUp) });
        services.AddOrleansKvCache(configure);
        return services.BuildServiceProvider().GetRequiredService<IDistributedCache>();
    }

    private sealed class Handler(Func<Task<HttpResponseMessage>> answer, TaskCompletionSource givenUp) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                return await answer().WaitAsync(cancellationToken);
            }
            catch (OperationCanceledException)
            {
                givenUp.TrySetResult();
                throw;
            }
        }
    }

    /// <summary>An application's own client, from before there were touches. It has one entry, whose life is half over.</summary>
    private sealed class ClientWithoutTouch(DateTimeOffset now) : IKvClient
    {
        public Task<KvGetResult> GetAsync(string bucket, string key, KvGetOptions? options = null, CancellationToken cancellationToken = default)
        {
            var value = new KvValue(new byte[] { 7 }, "application/octet-stream; sliding=60000", now, now + TimeSpan.FromSeconds(30));
            return Task.FromResult(new KvGetResult([value], "context", "etag") { ReadAt = now });
        }

        public Task<KvWriteResult> PutAsync(
            string bucket, string key, ReadOnlyMemory<byte> value, KvPutOptions? options = null, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<KvWriteResult> DeleteAsync(
            string bucket, string key, KvDeleteOptions? options = null, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<BucketProperties> GetBucketAsync(string bucket, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<BucketProperties> PutBucketAsync(
            string bucket, BucketProperties properties, CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public Task<ImmutableArray<KvOutcome<KvGetResult>>> GetManyAsync(
            IReadOnlyList<ObjectKey> keys, KvGetOptions? options = null, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public Task<ImmutableArray<KvOutcome<KvWriteResult>>> PutManyAsync(
            IReadOnlyList<KvPut> puts, CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public Task<ImmutableArray<KvOutcome<KvWriteResult>>> DeleteManyAsync(
            IReadOnlyList<KvDelete> deletes, CancellationToken cancellationToken = default) => throw new NotSupportedException();
    }
}

using System.Net;
using System.Text.Json;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Routing;

/// <summary>The tests run without xUnit's synchronization context, so that a step of the clock finishes the calls that are due.</summary>
public sealed class SlowEndpointTests
{
    private const int Fast = 2, Slow = 300, Hanging = 3_600_000;

    [Theory]
    [InlineData(Slow)]
    [InlineData(42)]
    [InlineData(Hanging)]
    public Task An_endpoint_that_is_much_slower_than_the_others_gets_no_requests(int milliseconds) => RunAsync(world =>
    {
        world.Latency = (host, _) => host == "c" ? milliseconds : Fast;
        Assert.Equal("abc", world.Load(seconds: 1));
        world.Load(seconds: 4);
        Assert.Equal("ab", world.Load(seconds: 60));
    });

    [Fact]
    public Task An_endpoint_that_stutters_is_avoided_by_a_single_caller_whose_answers_are_nearly_all_fast() => RunAsync(world =>
    {
        world.Latency = (host, _) => host == "c" && world.Milliseconds % 500 < 400 ? 400 - (world.Milliseconds % 500) : Fast;
        world.CallInTurn(seconds: 5);
        Assert.Equal("ab", world.CallInTurn(seconds: 30));
    });

    [Fact]
    public Task Slow_writes_count_although_reads_are_fast() => RunAsync(world =>
    {
        world.Latency = (host, request) => host == "c" && request.Method == HttpMethod.Put ? Slow : Fast;
        world.Load(seconds: 5, number => number % 10 == 0 ? world.PutAsync(number, bytes: 10) : world.GetAsync(number));
        Assert.Equal("ab", world.Load(seconds: 2));
    });

    [Fact]
    public Task One_pause_is_no_slowness() => RunAsync(world =>
    {
        world.Latency = (host, _) => host == "c" && world.Milliseconds is > 1_700 and < 2_600 ? 2_600 - world.Milliseconds : Fast;
        world.Load(seconds: 5);
        Assert.Equal("abc", world.Load(seconds: 1));
    });

    [Theory]
    [InlineData("abc", "abc")]
    [InlineData("abc", "bc")]
    [InlineData("a", "a")]
    public Task Nothing_changes_when_most_endpoints_are_slow(string hosts, string slow) => RunAsync(hosts: hosts, test: world =>
    {
        world.Load(seconds: 2);
        world.Latency = (host, _) => slow.Contains(host) ? Slow : Fast;
        world.Load(seconds: 20);
        Assert.Equal(hosts, world.Load(seconds: 1));
        Assert.Empty(world.Checks);
    });

    [Fact]
    public Task A_slow_endpoint_serves_when_the_others_cannot_be_reached() => RunAsync(world =>
    {
        world.Latency = static (host, _) => host == "c" ? Slow : Fast;
        world.Load(seconds: 5);
        world.Refusing = "ab";
        var read = world.GetAsync(0);
        world.Time.Advance(TimeSpan.FromMilliseconds(Slow));
        Assert.True(read.IsCompletedSuccessfully);
    });

    [Fact]
    public Task A_sick_endpoint_is_checked_ever_more_rarely_and_returns_when_it_passes() => RunAsync(world =>
    {
        world.Latency = static (host, _) => host == "c" ? Slow : Fast;
        world.Load(seconds: 5);
        (world.Latency, world.Health) = (static (_, _) => Fast, HttpStatusCode.ServiceUnavailable);
        Assert.Equal("ab", world.Load(seconds: 75));
        Assert.Equal([10, 20, 40], world.Checks.Zip(world.Checks.Skip(1), static (one, next) => (next - one) / 1_000));

        world.Health = HttpStatusCode.OK;
        world.Load(seconds: 82);
        Assert.Equal("abc", world.Load(seconds: 1));
    });

    [Fact]
    public Task An_endpoint_that_passes_its_checks_but_stays_slow_is_left_out_longer_each_time() => RunAsync(world =>
    {
        world.Latency = static (host, request) => host == "c" && request.RequestUri!.AbsolutePath.StartsWith("/v1") ? Slow : Fast;
        world.Load(seconds: 120);
        var rounds = world.Checks.Chunk(21).Select(static checks => checks[0]).ToList();
        var gaps = rounds.Zip(rounds.Skip(1), static (one, next) => next - one).ToList();
        Assert.Equal(3, gaps.Count);
        Assert.True(gaps[0] > 10_000 && gaps[1] > 20_000 && gaps[2] > 40_000, string.Join(' ', gaps));
    });

    [Theory]
    [InlineData("large put")]
    [InlineData("large get")]
    [InlineData("long poll")]
    public Task What_is_slow_by_its_nature_does_not_count(string kind) => RunAsync(world =>
    {
        world.Latency = static (host, request) => host == "c" && !request.RequestUri!.AbsolutePath.Contains("/b/") ? 1_500 : Fast;
        world.Load(seconds: 10, number => (number % 4, kind) switch
        {
            (0, _) => world.GetAsync(number),
            (1, _) => world.PutAsync(number, bytes: 10),
            (_, "large put") => world.PutAsync(number, SlowAddresses.LargeBytes + 1, "large"),
            (_, "large get") => world.Client.GetAsync("large", $"{number}"),
            _ => world.Client.ReadChangesAsync("feed", new KvWatchOptions { Since = "cursor" }, TimeSpan.FromSeconds(5)),
        });
        Assert.Equal("abc", world.Load(seconds: 1));
        Assert.Empty(world.Checks);
    });

    [Fact]
    public Task With_routing_the_keys_of_a_slow_node_go_to_their_next_replica() => RunAsync(isRouted: true, test: world =>
    {
        world.Latency = static (host, _) => host == "c" ? Slow : Fast;
        var keys = Enumerable.Range(0, 100).Where(World.IsAtC).ToList();
        Assert.Equal("c", world.Load(seconds: 1, number => world.GetAsync(keys[number % keys.Count])));
        world.Load(seconds: 5);
        Assert.Equal("b", world.Load(seconds: 20, number => world.GetAsync(keys[number % keys.Count])));
    });

    [Fact]
    public Task With_routing_a_key_that_waits_for_a_lock_does_not_count_against_its_node() => RunAsync(isRouted: true, test: world =>
    {
        var locked = Enumerable.Range(0, 100).First(World.IsAtC);
        world.Latency = (_, request) => request.RequestUri!.AbsolutePath.EndsWith($"/{locked}") ? 2_000 : Fast;
        world.Load(seconds: 20, number => world.GetAsync(number % 2 == 0 ? locked : number));
        Assert.Equal("ac", world.Load(seconds: 1));
        Assert.Empty(world.Checks);
    });

    private static Task RunAsync(Action<World> test, string hosts = "abc", bool isRouted = false) => Task.Run(async () =>
    {
        var world = new World(hosts, isRouted);
        await using var client = world.Client;
        // The ring is read on another thread, and the first call waits for it.
        if (isRouted) await client.GetAsync("b", "first");
        // Trips would leave on other threads too. Here the client learns that these endpoints take none.
        await client.GetManyAsync([.. Enumerable.Range(0, 12).Select(static key => new ObjectKey("b", $"{key}"))]);
        world.Latency = static (_, _) => Fast;
        test(world);
    });

    /// <summary>Endpoints with names of one letter, which answer after a time on a manual clock.</summary>
    private sealed class World : HttpMessageHandler
    {
        private static readonly string[][] Homes = [["a", "b", "c"], ["c", "b", "a"]];

        private readonly SortedSet<string> _asked = [];
        private readonly long _began;
        private int _sent;

        public World(string hosts, bool isRouted)
        {
            _began = Time.GetTimestamp();
            var options = new KvClientOptions
            {
                Endpoints = [.. hosts.Select(static host => new Uri($"http://{host}"))],
                NodeUrlTemplate = isRouted ? "http://{node}" : null,
                CreateHttpHandler = () => this,
                // A time-out or a new ring would go on at another thread.
                Timeout = TimeSpan.FromHours(1),
                AttemptTimeout = TimeSpan.FromHours(1),
                RingRefresh = TimeSpan.FromHours(1),
            };
            Client = new KvHttpClient(options, time: Time);
        }

        public ManualTime Time { get; } = new();

        public KvHttpClient Client { get; }

        public int Milliseconds => (int)Time.GetElapsedTime(_began).TotalMilliseconds;

        /// <summary>In milliseconds, by host.</summary>
        public Func<string, HttpRequestMessage, int> Latency { get; set; } = static (_, _) => 0;

        public string Refusing { get; set; } = "";

        public HttpStatusCode Health { get; set; } = HttpStatusCode.OK;

        /// <summary>When health checks came.</summary>
        public List<int> Checks { get; } = [];

        public static bool IsAtC(int key) =>
            RingTable.Of(1, 3, [[.. Homes[0]], [.. Homes[1]]]).HomesOf(new ObjectKey("b", $"{key}"))[0] == "c";

        public Task GetAsync(int key) => Client.GetAsync("b", $"{key}");

        public Task PutAsync(int key, int bytes, string bucket = "b") => Client.PutAsync(bucket, $"{key}", new byte[bytes]);

        /// <summary>Begins 50 calls a second, and returns the hosts that got any.</summary>
        public string Load(int seconds, Func<int, Task>? call = null)
        {
            _asked.Clear();
            List<Task> calls = [];
            for (var i = 0; i < 50 * seconds; i++)
            {
                calls.Add((call ?? GetAsync)(_sent++));
                Time.Advance(TimeSpan.FromMilliseconds(20));
            }

            Assert.All(calls, static each => Assert.Null(each.Exception));
            return string.Concat(_asked);
        }

        /// <summary>Begins each read when the last has ended, and returns the hosts that got any.</summary>
        public string CallInTurn(int seconds)
        {
            _asked.Clear();
            var read = Task.CompletedTask;
            for (var end = Milliseconds + (1_000 * seconds); Milliseconds < end; Time.Advance(TimeSpan.FromMilliseconds(Fast)))
                if (read.IsCompletedSuccessfully) read = GetAsync(_sent++);
            return string.Concat(_asked);
        }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var (host, path) = (request.RequestUri!.Host, request.RequestUri.AbsolutePath);
            if (path == "/v1/trips") return new(HttpStatusCode.NotFound);
            if (Refusing.Contains(host)) throw new HttpRequestException(HttpRequestError.ConnectionError, "Connection refused");
            if (path == "/health/writable") Checks.Add(Milliseconds);
            else lock (_asked) _asked.Add(host);

            var answered = new TaskCompletionSource();
            var latency = TimeSpan.FromMilliseconds(Latency(host, request));
            using var timer = Time.CreateTimer(_ => answered.TrySetResult(), null, latency, Timeout.InfiniteTimeSpan);
            using var cancelled = cancellationToken.Register(() => answered.TrySetCanceled(cancellationToken));
            if (latency > TimeSpan.Zero) await answered.Task;
            if (request.Method == HttpMethod.Put) return new(HttpStatusCode.NoContent);
            return new(path == "/health/writable" ? Health : HttpStatusCode.OK) { Content = new StringContent(BodyOf(path)) };
        }

        private static string BodyOf(string path) => path switch
        {
            "/v1/cluster/ring" => JsonSerializer.Serialize(
                new { version = 1, n = 3, ranges = Homes.Select(static homes => new { preferenceList = homes }) }),
            "/v1/buckets/feed/changes" => """{"changes":[],"next":"cursor"}""",
            _ => new string('v', path.Contains("/large/") ? SlowAddresses.LargeBytes + 1 : 1),
        };
    }
}

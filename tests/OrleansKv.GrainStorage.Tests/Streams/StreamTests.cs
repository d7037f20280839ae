using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.GrainStorage.Applications;
using OrleansKv.GrainStorage.Tables;
using OrleansKv.Providers;

namespace OrleansKv.GrainStorage.Streams;

[Collection(TableCluster.Name)]
public sealed class StreamTests(TableCluster store) : IAsyncLifetime
{
    private const string Bucket = "orleans-streams";

    private readonly OrleansApp _app = new(store.ConnectionString);
    private InProcessTestCluster _cluster = null!;

    private string FirstQueue => $"{_app.Service}/streams/{Listener.Provider}/0";

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    public async Task Each_stream_arrives_in_the_order_of_its_sends_although_nobody_waits_for_them(int batchSize)
    {
        await StartAsync(options => (options.Queues, options.BatchSize, options.CacheBytes) = (4, batchSize, 64 << 10), silos: 2);
        var keys = Enumerable.Range(0, 20).Select(static key => $"{key}").ToList();
        await Task.WhenAll(from number in Enumerable.Range(0, 300) from key in keys select ImplicitOf(key).OnNextAsync(number));
        foreach (var key in keys) await ExpectAsync(key, Enumerable.Range(0, 300));
        Assert.Empty(_app.Warnings);
    }

    [Fact]
    public async Task A_client_gets_what_a_grain_sends_and_a_grain_gets_the_senders_context()
    {
        await StartAsync();
        await ExplicitOf("a").SubscribeAsync(new Recorder(_app.Seen, "client"));
        await ListenerOf("a").SubscribeAsync();
        RequestContext.Set("tenant", "ada");
        await ListenerOf("a").SendAsync(7);
        await ExpectAsync("client", [7]);
        await ExpectAsync("a", [7]);
        Assert.Equal(["ada"], _app.Seen.Of<string>("a"));
    }

    [Fact]
    public async Task A_consumer_rewinds_a_quiet_stream_to_any_event_also_beyond_the_cache()
    {
        await StartAsync(static options => options.CacheBytes = 64 << 10);
        await ListenerOf("a").SubscribeAsync();
        foreach (var numbers in Enumerable.Range(0, 30).Chunk(3))
        {
            await ExplicitOf("a").OnNextBatchAsync(numbers);
            await Task.WhenAll(Enumerable.Range(0, 200).Select(number => ExplicitOf("other").OnNextAsync(number)));
        }

        await ExpectAsync("a", Enumerable.Range(0, 30));
        var tokens = _app.Seen.Of<StreamSequenceToken>("a");
        await RestartAsync(static options => options.CacheBytes = 64 << 10);

        await ExplicitOf("a").SubscribeAsync(new Recorder(_app.Seen, "from 4"), tokens[4]);
        await ExpectAsync("from 4", Enumerable.Range(4, 26));
        await ExplicitOf("a").SubscribeAsync(new Recorder(_app.Seen, "all"), StreamSubscriptionStartPosition.EarliestAvailable);
        await ExpectAsync("all", Enumerable.Range(0, 30));
    }

    [Fact]
    public async Task A_subscription_that_is_resumed_with_an_earlier_token_replays_with_the_next_event()
    {
        await StartAsync();
        await ListenerOf("a").SubscribeAsync();
        for (var number = 0; number < 5; number++) await ExplicitOf("a").OnNextAsync(number);
        await ExpectAsync("a", Enumerable.Range(0, 5));
        await ListenerOf("a").RewindAsync(_app.Seen.Of<StreamSequenceToken>("a")[2]);
        await ExplicitOf("a").OnNextAsync(5);
        await ExpectAsync("a", [0, 1, 2, 3, 4, 2, 3, 4, 5]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_consumer_is_told_once_that_its_position_is_trimmed_and_goes_on_with_what_is_kept(bool isByAge)
    {
        await StartAsync(options => (options.Retention, options.RetentionBytes) = (TimeSpan.FromSeconds(isByAge ? 1 : 3_600), 1_024));
        await ListenerOf("a").SubscribeAsync();
        await ExplicitOf("a").OnNextAsync(0);
        await ExpectAsync("a", [0]);
        for (var i = 0; i < (isByAge ? 0 : 5); i++) await ExplicitOf("other").OnNextBatchAsync(new int[200]);
        await AwaitTrimAsync(_app.Seen.Of<StreamSequenceToken>("a")[0]);

        await ExplicitOf("a").SubscribeAsync(new Recorder(_app.Seen, "late"), _app.Seen.Of<StreamSequenceToken>("a")[0]);
        await Eventually.SoonAsync(() => Task.FromResult(_app.Seen.Of<Exception>("late").Count > 0), "the consumer is told");
        await ExplicitOf("a").OnNextAsync(1);
        await ExpectAsync("late", [1]);
        Assert.IsType<QueueCacheMissException>(Assert.Single(_app.Seen.Of<Exception>("late")));
    }

    [Fact]
    public async Task A_consumer_whose_last_event_is_trimmed_hears_no_error_from_the_next_reader_of_its_queue()
    {
        await StartAsync(static options => options.Retention = TimeSpan.FromSeconds(1));
        await ImplicitOf("a").OnNextAsync(0);
        await ExpectAsync("a", [0]);
        await AwaitTrimAsync(_app.Seen.Of<StreamSequenceToken>("a")[0]);
        await TellAgentsAsync(PersistentStreamProviderCommand.StopAgents);
        await ImplicitOf("a").OnNextAsync(1);
        await TellAgentsAsync(PersistentStreamProviderCommand.StartAgents);
        await ExpectAsync("a", [0, 1]);
        Assert.Empty(_app.Seen.Of<Exception>("a"));
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Subscriptions_and_checkpoints_outlive_all_silos()
    {
        await StartAsync();
        await ListenerOf("a").SubscribeAsync();
        await ExplicitOf("a").OnNextAsync(0);
        await AwaitCheckpointAsync("a", events: 1);
        await TellAgentsAsync(PersistentStreamProviderCommand.StopAgents);
        await ExplicitOf("a").OnNextAsync(1);
        await RestartAsync();
        await ExpectAsync("a", [1]);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task A_stuck_consumer_holds_its_events_and_shows_as_lag_but_stops_no_other()
    {
        var (stuck, lags) = (new TaskCompletionSource(), new ConcurrentQueue<double>());
        using var listener = Listen("kv.stream.lag", lags);
        _app.Seen.BeforeEvent = number => number is -1 ? stuck.Task : Task.CompletedTask;
        await StartAsync(static options => (options.CacheBytes, options.RetentionBytes) = (64 << 10, 1_024));
        await ImplicitOf("slow").OnNextAsync(-1);
        await Task.WhenAll(
            from number in Enumerable.Range(0, 2_000) from key in (string[])["slow", "fast"] select ImplicitOf(key).OnNextAsync(number));
        await ExpectAsync("fast", Enumerable.Range(0, 2_000));
        await Eventually.SoonAsync(() =>
        {
            listener.RecordObservableInstruments();
            return Task.FromResult(lags.Any(static seconds => seconds > 3));
        }, "the lag grows");

        // The silo dies with the event unacknowledged, long after the retention would have taken it.
        await _cluster.KillSiloAsync(_cluster.Silos[0]);
        _app.Seen.BeforeEvent = static _ => Task.CompletedTask;
        await RestartAsync();
        await ExpectAsync("slow", Enumerable.Range(-1, 2_001));
    }

    [Fact]
    public async Task What_cannot_be_read_or_delivered_is_set_aside_and_the_stream_goes_on()
    {
        _app.Seen.BeforeEvent = static number => number is 13 ? throw new InvalidOperationException("unlucky") : Task.CompletedTask;
        await StartAsync(agent: static agent => agent.MaxEventDeliveryTime = TimeSpan.FromSeconds(1));
        await ImplicitOf("a").OnNextAsync(13);
        await _cluster.Client.GetStreamProvider(Listener.Provider).GetStream<string>(Listener.Implicit, "b").OnNextAsync("no number");
        await store.Client.AppendAsync(Bucket, FirstQueue, "no entry"u8.ToArray());
        await Task.WhenAll(ImplicitOf("a").OnNextAsync(14), AppendAsync("b", 15));
        await Task.WhenAll(AwaitCheckpointAsync("a", events: 1), AwaitCheckpointAsync("b", events: 1));

        var prefix = $"{_app.Service}/streams/{Listener.Provider}/set-aside@";
        var aside = await store.Client.ListValuesAsync(Bucket, new() { Prefix = prefix }).Select(static each => each.Value.Bytes.ToArray())
            .ToListAsync();
        var serializer = _cluster.Client.ServiceProvider.GetRequiredService<Serializer>();
        Assert.Equal(6, aside.Count);
        Assert.Contains("\"stream\":\"implicit/a\"", Encoding.UTF8.GetString(aside[0]), StringComparison.Ordinal);
        Assert.Equal([13, "no number"], [.. serializer.Deserialize<object[]>(aside[1])!, .. serializer.Deserialize<object[]>(aside[3])!]);
        Assert.Equal("no entry"u8, aside[5]);
        Assert.Equal([14], _app.Seen.Of<int>("a"));
        Assert.IsType<StreamEventDeliveryFailureException>(Assert.Single(_app.Seen.Of<Exception>("a")));
        Assert.True(_app.HasLogged(6410));

        // The client has this stream with another type already.
        Task AppendAsync(string key, int number) => _cluster.Silos[0].ServiceProvider.GetRequiredService<IClusterClient>()
            .GetStreamProvider(Listener.Provider).GetStream<int>(Listener.Implicit, key).OnNextAsync(number);
    }

    [Fact]
    public async Task A_send_fails_during_an_outage_and_delivery_goes_on_after_it()
    {
        await StartAsync();
        await ImplicitOf("a").OnNextAsync(0);
        await ExpectAsync("a", [0]);
        _app.Network.OnRequest = _app.Network.OnAnswer = static _ => Network.Break();
        await Assert.ThrowsAsync<KvException>(() => ImplicitOf("a").OnNextAsync(-1));
        await Eventually.SoonAsync(() => Task.FromResult(_app.HasLogged(6411)), "the outage is reported");
        _app.Network.OnRequest = _app.Network.OnAnswer = null;
        await ImplicitOf("a").OnNextAsync(1);
        await ExpectAsync("a", [0, 1]);
    }

    [Fact]
    public async Task A_queue_is_trimmed_although_its_checkpoint_is_refused()
    {
        await StartAsync(static options => options.Retention = TimeSpan.FromSeconds(4));
        await ImplicitOf("a").OnNextAsync(0);
        await AwaitCheckpointAsync("a", events: 1);
        _app.Network.OnRequest = static request =>
            request.RequestUri!.AbsolutePath.EndsWith("checkpoint", StringComparison.Ordinal) ? Network.Break() : Task.CompletedTask;
        await ImplicitOf("a").OnNextAsync(1);
        await AwaitTrimAsync(_app.Seen.Of<StreamSequenceToken>("a")[0]);
        Assert.True(_app.HasLogged(6411));
    }

    [Fact]
    public async Task A_reader_waits_at_the_store_for_its_next_entry()
    {
        var reads = new ConcurrentQueue<string>();
        _app.Network.OnRequest = request =>
        {
            if (request.RequestUri!.Query.Contains("wait=", StringComparison.Ordinal)) reads.Enqueue(request.RequestUri.Query);
            return Task.CompletedTask;
        };
        await StartAsync();
        await ImplicitOf("a").OnNextAsync(0);
        await AwaitCheckpointAsync("a", events: 1);
        Assert.InRange(reads.Count, 2, 4);
    }

    [Fact]
    public async Task A_send_that_is_too_large_fails_alone()
    {
        await StartAsync();
        var (large, small) = (ImplicitOf("a").OnNextBatchAsync(new int[1 << 20]), ImplicitOf("a").OnNextAsync(1));
        Assert.Equal(KvCodes.ValueTooLarge, (await Assert.ThrowsAsync<KvException>(() => large)).Code);
        await small;
        await ExpectAsync("a", [1]);
    }

    [Fact]
    public async Task A_setting_that_would_lose_events_stops_the_start()
    {
        await StartAsync();
        await RefusesAsync("has 1 queues", () => StartAsync(static options => options.Queues = 2));
        await RefusesAsync("KvStreamOptions.Retention is", () => StartAsync(static options => options.Retention = TimeSpan.Zero));
        await RefusesAsync("KvStreamOptions.BatchSize", () => StartAsync(agent: static agent => agent.BatchContainerBatchSize = 2));
        await store.Client.PutAsync(_app.Service, "k", default);
        await RefusesAsync("partitionBy=@", () => StartAsync(options => options.Bucket = _app.Service));

        static async Task RefusesAsync(string reason, Func<Task> start) =>
            Assert.Contains(reason, (await Assert.ThrowsAnyAsync<Exception>(start)).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_configuration_alone_adds_a_provider_to_silos_and_clients()
    {
        _app.Settings["ConnectionStrings:kv"] = store.ConnectionString;
        foreach (var (name, value) in ((string, string)[])[("ProviderType", "OrleansKv"), ("ServiceKey", "kv"), ("Bucket", _app.Service)])
            _app.Settings[$"Orleans:Streaming:{Listener.Provider}:{name}"] = value;
        _cluster = await _app.StartAsync(static _ => { });
        await ListenerOf("a").SubscribeAsync();
        await ExplicitOf("a").OnNextAsync(1);
        await ExpectAsync("a", [1]);
        Assert.Equal("@", (await store.Client.GetBucketAsync(_app.Service)).PartitionBy);
    }

    private static MeterListener Listen(string name, ConcurrentQueue<double> values)
    {
        var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == name) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => values.Enqueue(value));
        listener.Start();
        return listener;
    }

    private async Task StartAsync(
        Action<KvStreamOptions>? configure = null, Action<StreamPullingAgentOptions>? agent = null, short silos = 1) =>
        _cluster = await _app.StartAsync(
            silo => silo.AddOrleansKvStreams(Listener.Provider, static options => options.Queues = 1)
                .AddOrleansKvStreams(Listener.Provider, configure)
                .Services.Configure<StreamPullingAgentOptions>(Listener.Provider, each => agent?.Invoke(each)),
            static client => client.AddOrleansKvStreams(Listener.Provider), silos);

    private async Task RestartAsync(Action<KvStreamOptions>? configure = null)
    {
        await _app.StopAsync(_cluster);
        _app.Seen.Clear();
        await StartAsync(configure);
    }

    private IAsyncStream<int> ImplicitOf(string key) =>
        _cluster.Client.GetStreamProvider(Listener.Provider).GetStream<int>(Listener.Implicit, key);

    private IAsyncStream<int> ExplicitOf(string key) =>
        _cluster.Client.GetStreamProvider(Listener.Provider).GetStream<int>(Listener.Explicit, key);

    private IListener ListenerOf(string key) => _cluster.Client.GetGrain<IListener>(key);

    private Task TellAgentsAsync(PersistentStreamProviderCommand command) => _cluster.Client.GetGrain<IManagementGrain>(0)
        .SendControlCommandToProvider<PersistentStreamProvider>(Listener.Provider, (int)command);

    private async Task ExpectAsync(string key, IEnumerable<int> numbers)
    {
        var expected = numbers.ToList();
        await Eventually.SoonAsync(() => Task.FromResult(_app.Seen.Of<int>(key).Count >= expected.Count), $"{key} has its events");
        Assert.Equal(expected, _app.Seen.Of<int>(key));
    }

    private Task AwaitTrimAsync(StreamSequenceToken token) => Eventually.SoonAsync(
        async () => !(await store.Client.GetAsync(Bucket, $"{FirstQueue}@{token.SequenceNumber / 1_024:D20}")).IsFound, "it is trimmed");

    private Task AwaitCheckpointAsync(string key, int events) => Eventually.SoonAsync(
        async () => _app.Seen.Of<StreamSequenceToken>(key) is [.., var last] tokens && tokens.Count == events
            && (await store.Client.GetAsync(Bucket, $"{FirstQueue}/checkpoint")).Value is { } checkpoint
            && (long)JsonNode.Parse(checkpoint.Bytes.Span)!["next"]! > last.SequenceNumber / 1_024,
        "the checkpoint has passed the events");
}

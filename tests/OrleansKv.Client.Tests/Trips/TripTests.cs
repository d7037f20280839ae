using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using OrleansKv.Client.Fixtures;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Trips;

/// <summary>Calls that share trips to a real cluster.</summary>
[Collection(ClientClusters.Name)]
public sealed partial class TripTests(ClientCluster cluster) : IClassFixture<ClientCluster>, IAsyncLifetime
{
    private readonly HoldingDoor _door = new(cluster.GrainsOf("Silo_0"));
    private readonly TripNetwork _network = new();
    private readonly string _bucket = $"trips-{Guid.NewGuid():N}";
    private KvHttpClient _client = null!;

    public async Task InitializeAsync()
    {
        await _door.StartAsync();
        _client = Client(static options => options);
    }

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _door.DisposeAsync();
    }

    [Fact]
    public async Task A_few_callers_send_ordinary_requests_and_ask_nothing()
    {
        await Task.WhenAll(Enumerable.Range(0, Line.FewCalls).Select(async caller =>
        {
            for (var i = 0; i < 5; i++) await _client.PutAsync(_bucket, $"k{caller}-{i}", Bytes(i));
        }));
        Assert.Equal((Line.FewCalls * 5, 0, 0), (_network.Alone, _network.Trips, _network.Questions));
    }

    [Theory]
    [InlineData(Consistency.Eventual)]
    [InlineData(Consistency.Linearizable)]
    public async Task Many_callers_share_few_connections_and_each_gets_its_own_answer(Consistency consistency)
    {
        const int callers = 1_000;
        await _client.UpdateBucketAsync(_bucket, bucket => bucket with { Consistency = consistency });
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async i =>
        {
            var written = await _client.PutAsync(_bucket, $"k{i}", Bytes(i), new() { Condition = KvCondition.Absent });
            var read = await _client.GetAsync(_bucket, $"k{i}");
            Assert.Equal(Bytes(i), read.Value!.Bytes.ToArray());
            Assert.Equal((written.ETag, written.Revision), (read.ETag, read.Revision));
        }));
        Assert.InRange(_network.Trips + _network.Alone, 1, callers / 2);
        Assert.InRange(_network.Connections, 1, Line.MaxDepartures + 2);
    }

    [Fact]
    public async Task Every_kind_of_call_for_one_key_means_in_a_trip_what_it_means_alone()
    {
        await using var alone = cluster.Client(Way.Orleans);
        var (counters, latest) = (_bucket + "-counters", _bucket + "-latest");
        await alone.UpdateBucketAsync(latest, static bucket => bucket with { Conflict = KvConflict.LastWriteWins });
        await alone.PutAsync(latest, "k", Bytes(1), new() { Ttl = TimeSpan.FromHours(1) });
        await alone.UpdateBucketAsync(counters, static bucket => bucket with { Conflict = KvConflict.Merge, Type = KvDataType.Counter });
        await OccupyAsync();
        const string key = "ä/ %2F?..";

        var first = await _client.PutAsync(_bucket, key, Bytes(1), new() { ContentType = "a/b; c=d", Ttl = TimeSpan.FromHours(1) });
        var (shared, single) = ((await _client.GetAsync(_bucket, key)).Value!, (await alone.GetAsync(_bucket, key)).Value!);
        Assert.Equal(("a/b; c=d", single.ExpiresAt, single.LastModified), (shared.ContentType, shared.ExpiresAt, shared.LastModified));
        var refused = await Assert.ThrowsAsync<KvException>(
            () => _client.PutAsync(_bucket, key, Bytes(2), new() { Condition = KvCondition.Absent }));
        Assert.Equal(KvCodes.PreconditionFailed, refused.Code);
        await _client.PutAsync(_bucket, key, Bytes(2), new() { Context = first.Context });
        Assert.NotNull(await _client.TouchAsync(latest, "k", TimeSpan.FromHours(2)));
        await _client.PutAsync(_bucket, key, default);
        var siblings = await _client.GetAsync(_bucket, key);
        Assert.Equal([0, Bytes(2).Length], siblings.Siblings.Select(static value => value.Bytes.Length).Order());
        await _client.DeleteAsync(_bucket, key, new() { Context = siblings.Context });
        Assert.False((await _client.GetAsync(_bucket, key)).IsFound);
        Assert.Equal(3, await _client.IncrementAndGetAsync(counters, key, 3));
        Assert.Equal((Line.FewCalls, 10), (_network.Alone, _network.Trips));
    }

    [Fact]
    public async Task Slow_keys_delay_no_other_key_in_their_trip_or_after_it()
    {
        await OccupyAsync();
        var calls = await TogetherAsync(i => _client.GetAsync(_bucket, i % 2 == 0 ? $"slow-{i}" : $"fast-{i}"));
        await Task.WhenAll(calls.Where(static (_, i) => i % 2 == 1)).WaitAsync(Eventually.Patience);
        await _client.PutAsync(_bucket, "later", Bytes(1)).WaitAsync(Eventually.Patience);
        Assert.Equal(calls.Length / 2, calls.Count(static call => !call.IsCompleted));
        _door.Release();
        await Task.WhenAll(calls);
    }

    [Fact]
    [Trait("Part", "long")]
    public async Task Slow_calls_that_come_one_by_one_take_a_bounded_number_of_connections_and_the_rest_then_share_a_trip()
    {
        var calls = new List<Task>();
        while (calls.Count < Line.MaxDepartures + 10)
        {
            calls.Add(_client.GetAsync(_bucket, $"slow-{calls.Count}"));
            await _door.UntilArrivedAsync(Math.Min(calls.Count, Line.MaxDepartures));
        }

        Assert.Empty((await _client.ListKeysPageAsync(_bucket)).Items);
        Assert.Equal(Line.MaxDepartures, _door.Arrived.Count);
        _door.Release();
        await Task.WhenAll(calls);
        Assert.Equal(Line.MaxDepartures + 1, _network.Alone + _network.Trips);
    }

    [Fact]
    public async Task A_caller_that_cancels_harms_no_other_and_the_last_one_ends_the_trip()
    {
        await OccupyAsync();
        using CancellationTokenSource first = new(), others = new();
        var calls = await TogetherAsync(i => _client.GetAsync(_bucket, $"slow-{i}", null, i == 0 ? first.Token : others.Token));
        await first.CancelAsync();
        Assert.Equal(first.Token, (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => calls[0])).CancellationToken);
        await _client.GetAsync(_bucket, "fast");
        Assert.DoesNotContain(calls[1..], static call => call.IsCompleted);
        Assert.DoesNotContain(_door.Arrived, static call => call.Aborted.IsCancellationRequested);

        await others.CancelAsync();
        await Eventually.TrueAsync(
            () => Task.FromResult(_door.Arrived.Count(static call => call.Aborted.IsCancellationRequested) == calls.Length),
            "the server has given up the calls");
    }

    [Fact]
    public async Task A_call_that_is_cancelled_while_it_waits_for_a_trip_is_never_sent()
    {
        await OccupyAsync();
        using var cancel = new CancellationTokenSource();
        var asked = HoldTheQuestion();
        var (cancelled, other) = (_client.PutAsync(_bucket, "no", default, null, cancel.Token), _client.PutAsync(_bucket, "yes", default));
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        asked.SetResult();
        await other;
        Assert.Equal(["yes"], _door.Arrived.Skip(Line.FewCalls).Select(static call => call.Key));
    }

    [Fact]
    public async Task Large_values_travel_alone_over_bounded_connections_and_starve_nothing_else()
    {
        var large = new byte[Lines.LargeBytes + 1];
        var puts = Enumerable.Range(0, 3 * Lines.LeastAlone).Select(i => _client.PutAsync(_bucket, $"slow-{i}", large)).ToArray();
        await _door.UntilArrivedAsync(Lines.LeastAlone);
        await _client.PutAsync(_bucket, "small", Bytes(1));
        Assert.Equal(["small"], (await _client.ListKeysPageAsync(_bucket)).Items);
        Assert.Equal(Lines.LeastAlone + 1, _network.Alone);
        _door.Release();
        await Task.WhenAll(puts);
        Assert.Equal(0, _network.Trips);
        Assert.InRange(_network.Connections, Lines.LeastAlone, Lines.LeastAlone + 2);
    }

    [Fact]
    public async Task A_large_answer_arrives_whole_in_a_trip_and_then_its_bucket_is_read_alone()
    {
        var large = new byte[1_000_000];
        new Random(1).NextBytes(large);
        await _client.PutAsync(_bucket, "large", large);
        await OccupyAsync();
        for (var read = 0; read < 2; read++)
        {
            Assert.Equal(large, (await _client.GetAsync(_bucket, "large")).Value!.Bytes.ToArray());
            Assert.Equal(1, _network.Trips);
        }
    }

    [Theory]
    [InlineData(1_000)]
    [InlineData(10_000)]
    [Trait("Part", "long")]
    public async Task Many_keys_are_read_with_few_requests_and_in_their_order(int count)
    {
        await _client.PutManyAsync([.. Enumerable.Range(0, 100).Select(i => new KvPut((_bucket, $"k{i}"), Bytes(i)))]);
        ObjectKey[] keys = [.. Enumerable.Range(0, count).Select(i => new ObjectKey(_bucket, $"k{i % 101}")), default, ("not valid", "k")];
        var outcomes = await _client.GetManyAsync(keys);
        Assert.Equal(
            Enumerable.Range(0, count).Select(static i => i % 101 < 100 ? Bytes(i % 101) : null),
            outcomes[..count].Select(static outcome => outcome.ResultOrThrow().Value?.Bytes.ToArray()));
        Assert.Equal([KvCodes.InvalidArgument, KvCodes.InvalidArgument], outcomes[count..].Select(static outcome => outcome.Error?.Code));
        Assert.InRange(_network.Trips + _network.Alone, 1, count / 4);
    }

    [Fact]
    public async Task Each_call_of_a_trip_has_the_spans_of_its_own_trace()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name is "OrleansKv" or "OrleansKv.Client" or "Microsoft.AspNetCore",
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await OccupyAsync();
        var calls = await TogetherAsync(async i =>
        {
            using var whole = new Activity("the application's").Start();
            await _client.GetAsync(_bucket, $"k{i}");
            return whole;
        });
        foreach (var whole in await Task.WhenAll(calls))
        {
            var trace = spans.Where(span => span.TraceId == whole.TraceId).OrderBy(static span => span.StartTimeUtc);
            await Eventually.TrueAsync(() => Task.FromResult(trace.Count() >= 3), "three spans have ended");
            Assert.Equal(["kv.client.get", "GET /v1/buckets/{bucket}/keys/{key}", "kv.get"], trace.Select(static span => span.DisplayName));
            var parents = trace.Prepend(whole).SkipLast(1);
            Assert.Equal(parents.Select(static span => span.SpanId), trace.Select(static span => span.ParentSpanId));
        }
    }

    private static byte[] Bytes(int number) => Encoding.ASCII.GetBytes($"{number}".PadRight(1_024));

    private KvHttpClient Client(Func<KvClientOptions, KvClientOptions> change) => new(change(new KvClientOptions
    {
        Endpoints = [_door.Url],
        CreateHttpHandler = () => _network,
        Timeout = 2 * Eventually.Patience,
        AttemptTimeout = 2 * Eventually.Patience,
    }));

    /// <summary>Keeps so many calls under way that all further ones share trips.</summary>
    private Task OccupyAsync()
    {
        for (var i = 0; i < Line.FewCalls; i++) _ = _client.GetAsync("occupied", $"slow-occupied-{i}");
        return _door.UntilArrivedAsync(Line.FewCalls);
    }

    /// <summary>Makes calls wait, by holding back the question whether the address takes trips.</summary>
    private TaskCompletionSource HoldTheQuestion()
    {
        var (asked, next) = (new TaskCompletionSource(), _network.OnTrip);
        _network.OnTrip = async (request, send) =>
        {
            await asked.Task;
            return await (next?.Invoke(request, send) ?? send());
        };
        return asked;
    }

    /// <summary>Starts twenty calls that all wait for the first trip.</summary>
    private Task<T>[] StartTogether<T>(Func<int, Task<T>> call)
    {
        var asked = HoldTheQuestion();
        var calls = Enumerable.Range(0, 20).Select(call).ToArray();
        asked.SetResult();
        return calls;
    }

    private async Task<Task<T>[]> TogetherAsync<T>(Func<int, Task<T>> call)
    {
        var calls = StartTogether(call);
        await _door.UntilArrivedAsync(Line.FewCalls + calls.Length);
        Assert.Equal(1, _network.Trips);
        return calls;
    }
}

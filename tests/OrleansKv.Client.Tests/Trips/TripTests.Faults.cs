using System.Net;
using OrleansKv.Coordination;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Trips;

/// <summary>Old nodes, proxies, and trips that fail as a whole.</summary>
public sealed partial class TripTests
{
    [Fact]
    public async Task A_node_without_the_route_gets_single_requests_over_bounded_connections_until_it_is_upgraded()
    {
        // The door answers as it does for any path that it lacks.
        _network.OnTrip = (request, send) =>
        {
            request.RequestUri = new Uri(_door.Url, "/v1/unknown");
            return send();
        };
        var reads = Enumerable.Range(0, 300).Select(i => _client.GetAsync(_bucket, $"slow-{i}")).ToArray();
        await _door.UntilArrivedAsync(Line.MaxDepartures + Lines.LeastAlone);
        _door.Release();
        await Task.WhenAll(reads);
        Assert.Equal((reads.Length, 0), (_network.Alone, _network.Trips));
        Assert.InRange(_network.Connections, 1, Line.MaxDepartures + Lines.LeastAlone + 2);

        _network.OnTrip = null;
        ObjectKey[] keys = [.. Enumerable.Range(0, 20).Select(i => new ObjectKey(_bucket, $"k{i}"))];
        await Eventually.TrueAsync(async () => (await _client.GetManyAsync(keys)).Length > 0 && _network.Trips > 0, "trips are shared");
    }

    [Theory]
    [InlineData(200)]
    [InlineData(403)]
    [InlineData(502)]
    public async Task No_call_is_risked_on_a_proxy_that_answers_the_route_itself(int status)
    {
        _network.OnTrip = (_, _) => Task.FromResult(new HttpResponseMessage((HttpStatusCode)status));
        await OccupyAsync();
        await Task.WhenAll(StartTogether(i => _client.PutAsync(_bucket, $"k{i}", Bytes(i))));
        Assert.Equal(0, _network.Trips);
    }

    [Theory]
    [InlineData(404, "text/html")]
    [InlineData(413, "text/html")]
    [InlineData(429, "application/problem+json")]
    public async Task The_calls_of_a_trip_that_is_refused_as_a_whole_are_each_sent_once_more_alone(int status, string type)
    {
        FailTrips(_ => Task.FromResult(new HttpResponseMessage((HttpStatusCode)status) { Content = new StringContent("{}", null, type) }));
        await OccupyAsync();
        var puts = await Task.WhenAll(StartTogether(i => _client.PutAsync(_bucket, $"k{i}", Bytes(i))));
        Assert.Equal((1, Line.FewCalls + puts.Length), (_network.Trips, _door.Arrived.Count));
    }

    [Theory]
    [InlineData("a broken connection")]
    [InlineData("a proxy's 502")]
    [InlineData("an answer that ends early")]
    [InlineData("an answer of another kind")]
    [InlineData("a frame for nobody")]
    public async Task After_a_trip_with_a_lost_answer_reads_are_repeated_and_plain_puts_have_an_unknown_outcome(string fault)
    {
        FailTrips(async send =>
        {
            var answer = await send();
            await answer.Content.LoadIntoBufferAsync();
            var type = answer.Content.Headers.ContentType;
            (answer.StatusCode, answer.Content) = fault switch
            {
                "a broken connection" => throw new HttpRequestException("The connection broke."),
                "a proxy's 502" => (HttpStatusCode.BadGateway, new StringContent("Bad gateway")),
                "an answer of another kind" => (HttpStatusCode.OK, new StringContent("Welcome")),
                "a frame for nobody" => (HttpStatusCode.OK, new ByteArrayContent([99, 3, 0, 0, 0, 0]) { Headers = { ContentType = type } }),
                _ => (HttpStatusCode.OK, new ByteArrayContent([]) { Headers = { ContentType = type } }),
            };
            return answer;
        });
        await OccupyAsync();
        var failures = await Task.WhenAll(StartTogether(i => Record.ExceptionAsync(
            () => i % 2 == 0 ? _client.GetAsync(_bucket, $"read-{i}") : _client.PutAsync(_bucket, $"put-{i}", Bytes(i)))));

        Assert.All(failures.Where(static (_, i) => i % 2 == 0), Assert.Null);
        Assert.All(
            failures.Where(static (_, i) => i % 2 == 1),
            static failure => Assert.Equal(FailureOutcome.Unknown, Assert.IsType<KvException>(failure).Outcome));
        Assert.Equal(failures.Length / 2, _door.Arrived.Count(static call => call.Key.StartsWith("put", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Puts_are_not_sent_again_if_a_proxy_refuses_the_answer_to_their_trip()
    {
        FailTrips(static async send =>
        {
            await (await send()).Content.LoadIntoBufferAsync();
            return new HttpResponseMessage(HttpStatusCode.Forbidden);
        });
        await OccupyAsync();
        var failures = await Task.WhenAll(
            StartTogether(i => Assert.ThrowsAsync<KvException>(() => _client.PutAsync(_bucket, $"k{i}", Bytes(i)))));
        Assert.All(failures, static failure => Assert.Equal(FailureOutcome.Unknown, failure.Outcome));
        Assert.Equal(Line.FewCalls + failures.Length, _door.Arrived.Count);
    }

    [Fact]
    public async Task A_put_whose_time_ends_while_it_waits_for_a_trip_is_certainly_not_done()
    {
        _client = Client(static options => options with { MaxRetries = 0 });
        await OccupyAsync();
        HoldTheQuestion();
        var hurried = new KvPutOptions { Timeout = TimeSpan.FromMilliseconds(10) };
        var failure = await Assert.ThrowsAsync<KvException>(() => _client.PutAsync(_bucket, "late", default, hurried));
        Assert.Equal((KvCodes.ClusterUnavailable, FailureOutcome.NotDone), (failure.Code, failure.Outcome));
    }

    [Fact]
    public async Task A_put_that_is_under_way_when_its_client_is_disposed_has_an_unknown_outcome()
    {
        _client = Client(static options => options with { MaxRetries = 0 });
        var put = _client.PutAsync(_bucket, "slow", default);
        await _door.UntilArrivedAsync(1);
        await _client.DisposeAsync();
        Assert.Equal(FailureOutcome.Unknown, (await Assert.ThrowsAsync<KvException>(() => put)).Outcome);
    }

    [Fact]
    public async Task Linearizable_increments_count_once_although_the_answer_to_their_trip_was_lost()
    {
        await _client.UpdateBucketAsync(_bucket, static bucket => bucket with { Consistency = KvConsistency.Linearizable });
        FailTrips(static async send =>
        {
            await (await send()).Content.LoadIntoBufferAsync();
            throw new HttpRequestException("The connection broke.");
        });
        await OccupyAsync();
        var sums = await Task.WhenAll(StartTogether(i => _client.IncrementAndGetAsync(_bucket, $"k{i}", 1)));
        Assert.All(sums, static sum => Assert.Equal(1, sum));
    }

    [Fact]
    public async Task Plain_puts_go_on_to_another_node_when_theirs_has_died_between_two_trips()
    {
        var dying = new HoldingDoor(cluster.GrainsOf("Silo_1"));
        await dying.StartAsync();
        _client = Client(options => options with { Endpoints = [_door.Url, dying.Url], UnreachableFor = TimeSpan.Zero });
        await _client.GetManyAsync([.. Enumerable.Range(0, 100).Select(i => new ObjectKey(_bucket, $"k{i}"))]);
        Assert.NotEmpty(dying.Arrived);
        await dying.DisposeAsync();
        // Reads use up the connections that the node has closed.
        await _client.GetManyAsync([.. Enumerable.Range(0, 100).Select(i => new ObjectKey(_bucket, $"k{i}"))]);

        var before = _door.Arrived.Count;
        await Task.WhenAll(Enumerable.Range(0, 200).Select(i => _client.PutAsync(_bucket, $"k{i}", Bytes(i))));
        Assert.Equal(before + 200, _door.Arrived.Count);
    }

    [Fact]
    public async Task A_large_put_that_gets_no_connection_in_time_is_certainly_not_done()
    {
        _client = Client(static options => options with { AttemptTimeout = TimeSpan.FromSeconds(1), MaxRetries = 0 });
        var (large, patient) = (new byte[Lines.LargeBytes + 1], new KvPutOptions { Timeout = Eventually.Patience });
        for (var i = 0; i < Lines.LeastAlone; i++) _ = _client.PutAsync(_bucket, $"slow-{i}", large, patient);
        var failure = await Assert.ThrowsAsync<KvException>(() => _client.PutAsync(_bucket, "late", large, patient));
        Assert.Equal((KvCodes.ClusterUnavailable, FailureOutcome.NotDone), (failure.Code, failure.Outcome));
        Assert.Equal(Lines.LeastAlone, _network.Alone);
    }

    /// <summary>Steps in at the first trip that has calls.</summary>
    private void FailTrips(Func<Func<Task<HttpResponseMessage>>, Task<HttpResponseMessage>> fail) =>
        _network.OnTrip = (request, send) => request.Content!.Headers.ContentLength > 0 && _network.Trips == 1 ? fail(send) : send();
}

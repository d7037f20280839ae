using System.Net;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Admission.Queue;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Trips;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Access;

public sealed class DoorQueueTests : IAsyncLifetime
{
    private readonly ManualTime _time = new();
    private readonly AdmissionControl _control;
    private readonly List<Ticket> _running;
    private ApiHost _host = null!;

    public DoorQueueTests()
    {
        // No probe returns, so work counts as queueing, and the limit does not rise.
        var pool = new PoolDelay(_time, static _ => { });
        while (!pool.IsLong) pool.Probe();
        _control = new(new("n", 100, 1 << 20, TimeSpan.FromSeconds(5)), _time, pool);
        var tickets = Enumerable.Range(0, 1_000).Select(_ => _control.Arrive(new(null, "127.0.0.1"), "greedy"));
        _running = [.. tickets.TakeWhile(static each => each.IsAdmitted)];
    }

    public async Task InitializeAsync() => _host = await ApiHost.StartAsync(
        new() { MaxConcurrentRequests = 32, MaxValueBytes = 1_000, MaxValueBytesInFlight = 2_000 },
        configure: services => services.AddSingleton(_control));

    public async Task DisposeAsync() => await _host.DisposeAsync();

    [Fact]
    public async Task A_write_that_cannot_meet_its_deadline_is_refused_undone_and_one_that_can_keeps_what_is_left_of_it()
    {
        var (late, timely) = (PutAsync("greedy", "100ms"), PutAsync("greedy", "1s"));
        await WaitingAsync(2);

        _time.Advance(TimeSpan.FromMilliseconds(100));
        var refused = await late;
        Assert.Equal((HttpStatusCode.ServiceUnavailable, TimeSpan.FromSeconds(1)), (refused.StatusCode, refused.Headers.RetryAfter?.Delta));
        Assert.Contains("\"outcome\":\"not-done\"", await refused.Content.ReadAsStringAsync());
        Assert.Empty(_host.Cluster.Requests);

        _running.ForEach(static each => each.Dispose());
        Assert.Equal(HttpStatusCode.NoContent, (await timely).StatusCode);
        Assert.Equal(TimeSpan.FromMilliseconds(900), _host.Cluster.Last<PutRequest>().Timeout);
    }

    [Fact]
    public async Task Each_call_of_a_trip_waits_for_the_turn_of_its_own_flow()
    {
        const string greedy = "PUT /v1/buckets/greedy/keys/k?timeout=";
        var sending = SentTrip.SendAsync(_host.Client, greedy + "100ms", greedy + "1s");
        await WaitingAsync(2);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        using var trip = await sending;
        Assert.True(await trip.NextAsync() is { Call: 0, Status: 503 });

        using var mixed = await SentTrip.SendAsync(_host.Client, greedy + "5s", "PUT /v1/buckets/modest/keys/k");
        Assert.True(await mixed.NextAsync() is { Call: 1, Status: 204 });
        Assert.Equal(2, _control.Waiting);
        _running.ForEach(static each => each.Dispose());
        Assert.True(await trip.NextAsync() is { Call: 1, Status: 204 });
        Assert.Contains(_host.Cluster.Requests, static each => each is PutRequest { Timeout.TotalMilliseconds: 900 });
    }

    [Fact]
    public async Task The_requests_that_wait_leave_the_door_open_to_other_buckets_and_to_administration()
    {
        var waiting = new List<Task<HttpResponseMessage>>();
        while (waiting.Count < 30)
        {
            waiting.Add(PutAsync("greedy", "5s"));
            await WaitingAsync(waiting.Count);
        }

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await PutAsync("greedy", "5s")).StatusCode);
        Assert.Equal(HttpStatusCode.NoContent, (await PutAsync("modest", "5s")).StatusCode);
        Assert.Contains("summary", await _host.Client.GetStringAsync("/v1/cluster/top"));
        _running.ForEach(static each => each.Dispose());
        Assert.All(await Task.WhenAll(waiting), static answer => Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode));
    }

    [Fact]
    public async Task Transactions_that_wait_leave_the_room_for_values_to_others()
    {
        var body = """{"operations":[{"op":"get","bucket":"greedy","key":"k"}]}""".PadRight(2_000);
        var waiting = new List<Task<HttpResponseMessage>>();
        while (waiting.Count < 3)
        {
            waiting.Add(_host.Client.PostAsync("/v1/transactions", new StringContent(body, null, "application/json")));
            await WaitingAsync(waiting.Count);
        }

        Assert.Equal(HttpStatusCode.NoContent, (await PutAsync("modest", "5s")).StatusCode);
        _running.ForEach(static each => each.Dispose());
        await Task.WhenAll(waiting);
    }

    [Theory]
    [InlineData("top?limit=1000", 200)]
    [InlineData("top?limit=1001", 400)]
    [InlineData("top?limit=0", 400)]
    [InlineData("top?rows=1", 400)]
    [InlineData("audit?limit=2000", 200)]
    [InlineData("audit?limit=2001", 400)]
    public async Task The_lists_have_a_limit(string target, int status) =>
        Assert.Equal(status, (int)(await _host.Client.GetAsync($"/v1/cluster/{target}")).StatusCode);

    private Task WaitingAsync(int count) => Eventually.TrueAsync(() => Task.FromResult(_control.Waiting == count), "they wait");

    private async Task<HttpResponseMessage> PutAsync(string bucket, string timeout)
    {
        using var value = new StringContent("v");
        return await _host.Client.PutAsync($"/v1/buckets/{bucket}/keys/k?timeout={timeout}", value);
    }
}

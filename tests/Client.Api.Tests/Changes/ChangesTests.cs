using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Access;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Coordination;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api.Changes;

public sealed class ChangesTests : ApiTest
{
    private const string Path = "/v1/buckets/b/changes";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    protected override ApiOptions Options => new() { MaxConcurrentRequests = 2, MaxWatchers = 3, MaxValueBytesInFlight = 1 << 20 };

    [Fact]
    public async Task A_page_has_values_only_on_request()
    {
        Give("c1", Put("k"), new Change("d", true, []));
        Assert.Equal(
            """{"changes":[{"key":"k","deleted":false},{"key":"d","deleted":true}],"next":"c1","more":false}""",
            await Client.GetStringAsync(Path + "?since=&prefix=&limit=&wait="));
        Assert.Equal(new ChangesRequest(), Cluster.Last<ChangesRequest>());

        Give("c2", Put("k"), new Change("x", false, [], new RequestError(KvErrorCode.ValueDamaged, "Damaged.")));
        var text = await Client.GetStringAsync(Path + "?values=true&since=c1&prefix=a%2F&limit=10000");
        Assert.Contains("""{"key":"k","deleted":false,"versions":[{"value":"AA==","contentType":"text/plain"}]}""", text);
        Assert.Contains("""{"key":"x","deleted":false,"problem":{"code":"value-damaged","detail":"Damaged."}}""", text);
        Assert.Equal(new ChangesRequest("c1", "a/", 10_000, default, true), Cluster.Last<ChangesRequest>());
    }

    [Fact]
    public async Task A_wait_is_in_seconds_unless_it_has_a_unit_and_bad_parameters_reach_no_node()
    {
        foreach (var bad in "wait=61 wait=60001ms wait=-1 wait=x limit=0 limit=10001 values=1 after=x since=a&since=b".Split(' '))
            await ProblemAsync(await GetAsync($"{Path}?{bad}"), HttpStatusCode.BadRequest, "invalid-argument");
        Assert.Empty(Cluster.Requests);
        foreach (var (text, seconds) in new[] { ("60", 60), ("1m", 60), ("5s", 5), ("500ms", 0.5), ("0", 0), ("0s", 0) })
        {
            Give("c", Put("k"));
            await Client.GetStringAsync($"{Path}?wait={text}");
            Assert.Equal(seconds, Cluster.Last<ChangesRequest>().Wait.TotalSeconds);
        }
    }

    [Fact]
    public async Task A_long_poll_turns_now_into_a_cursor_and_waits_on_after_an_empty_page()
    {
        Give("c1");
        Give("c2");
        Give("c3", Put("k"));
        Assert.Contains("c3", await Client.GetStringAsync(Path + "?since=now&wait=60"));
        Assert.Equal(
            [("now", false), ("c1", true), ("c2", true)],
            Cluster.Requests.OfType<ChangesRequest>().Select(static request => (request.Since!, request.Wait > TimeSpan.Zero)));
    }

    [Fact]
    public async Task A_stream_moves_its_id_only_at_the_end_of_a_page_and_outlasts_all_but_a_refusal()
    {
        Give("c2", Put("a"), Put("b\n\nid: x"), Put("c"));
        Fail(KvErrorCode.QuorumNotMet);
        Give("c3");
        Fail(KvErrorCode.CursorExpired);
        using var stream = await OpenAsync("?since=now", "c1");
        Assert.Equal("text/event-stream", stream.Content.Headers.ContentType!.MediaType);
        Assert.StartsWith(
            """
            id: c1
            data: {"key":"a","deleted":false}

            id: c1
            data: {"key":"b\n\nid: x","deleted":false}

            id: c2
            data: {"key":"c","deleted":false}

            : heartbeat
            id: c3

            event: error
            data: {"type":"urn:orleanskv:problem:cursor-expired"
            """,
            await stream.Content.ReadAsStringAsync().WaitAsync(Patience));
        Assert.Equal(["c1", "c2", "c2", "c3"], Cluster.Requests.OfType<ChangesRequest>().Select(static request => request.Since));

        Fail(KvErrorCode.CursorExpired);
        await ProblemAsync(await OpenAsync("", "c3"), HttpStatusCode.Gone, "cursor-expired");
    }

    [Fact]
    public async Task A_stream_of_all_keys_begins_with_a_page_of_one_so_that_every_event_has_a_cursor()
    {
        Give("c1", Put("a"));
        Fail(KvErrorCode.ChangesOff);
        Assert.StartsWith("id: c1\n", await (await OpenAsync("?limit=50")).Content.ReadAsStringAsync().WaitAsync(Patience));
        Assert.Equal([1, 50], Cluster.Requests.OfType<ChangesRequest>().Select(static request => request.Limit));
    }

    [Fact]
    public async Task Watchers_have_a_limit_of_their_own_and_do_not_delay_a_stop()
    {
        using var first = await OpenAsync();
        using var second = await OpenAsync();
        var poll = GetAsync(Path + "?wait=60");
        // The two streams have the same cursor, and share a request.
        await Eventually.TrueAsync(() => Task.FromResult(Cluster.Requests.Count == 4), "three watchers wait");
        Assert.Contains("watchers", await ProblemAsync(await GetAsync(Path), HttpStatusCode.ServiceUnavailable, "overloaded"));
        await AssertReconnectsAsync("overloaded");
        Assert.Equal(HttpStatusCode.NoContent, (await PutAsync(Object("k"), [1])).StatusCode);

        await Host.StopAsync().WaitAsync(Patience);
        await ProblemAsync(await poll, HttpStatusCode.ServiceUnavailable, "cluster-unavailable");
        Assert.Equal(": heartbeat\nid: c0\n\n", await first.Content.ReadAsStringAsync());
        Assert.Contains("limit of watchers", Assert.Single(Host.Log.Entries, static entry => entry.Level >= LogLevel.Warning).Message);
    }

    [Fact]
    public async Task A_reader_that_stalls_holds_one_page_and_holds_up_no_writer_no_small_page_and_no_stop()
    {
        Give("c1", [.. Enumerable.Repeat(Put("large", 1 << 20), 64)]);
        using var stalled = await OpenAsync("?values=true", "c0");
        Assert.Equal(HttpStatusCode.NoContent, (await PutAsync(Object("k"), new byte[1 << 20])).StatusCode);

        Give("c2", Put("a", 10_000), Put("b", 10_000));
        Give("c3", Put("a", 10_000));
        Assert.Contains("c3", await Client.GetStringAsync(Path + "?values=true"));
        Give("c4", Put("a", 20_000));
        await ProblemAsync(await GetAsync(Path + "?values=true"), HttpStatusCode.ServiceUnavailable, "overloaded");
        Assert.Equal([null, null, 1, null], Cluster.Requests.OfType<ChangesRequest>().Select(static request => request.Limit));

        await Host.StopAsync().WaitAsync(Patience);
        Assert.DoesNotContain(Host.Log.Entries, static entry => entry.Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task It_takes_both_rights_and_a_revoked_key_ends_a_quiet_stream()
    {
        foreach (var rights in new[] { AccessRights.Read, AccessRights.List, AccessRights.Read | AccessRights.List })
            Cluster.Keys = Cluster.Keys.Add($"{rights}", new AccessKey($"{rights}", "test", "", default, null, [new("b", rights)]));
        foreach (var key in new[] { "Read", "List" })
            await ProblemAsync(await GetAsync(Path, ("Authorization", $"Bearer {key}")), HttpStatusCode.Forbidden, "forbidden");

        Client.DefaultRequestHeaders.Authorization = new("Bearer", "Read, List");
        using var stream = await OpenAsync();
        Cluster.Keys = Cluster.Keys.Remove("Read, List");
        Assert.Matches("event: error\n.*unauthorized", await stream.Content.ReadAsStringAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task A_separate_front_door_asks_another_gateway_from_the_same_cursor()
    {
        var dead = new FakeCluster { Fault = static _ => throw new OrleansException("The gateway is gone.") };
        var calls = 0;
        await using var door = await ApiHost.StartAsync(
            hasGateways: true, getGrain: (type, _) => type == typeof(IChangesGrain) && calls++ == 0 ? dead : Cluster);
        Give("c2", Put("k"));
        Assert.Contains("c2", await door.Client.GetStringAsync(Path + "?since=c1&wait=60"));
        Assert.Equal(new ChangesRequest("c1", Wait: TimeSpan.FromSeconds(4)), dead.Last<ChangesRequest>());
        Assert.Equal(new ChangesRequest("c1"), Cluster.Last<ChangesRequest>());
    }

    [Fact]
    public async Task In_another_application_a_wait_outlasts_its_request_timeout()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseTestServer();
        builder.Services.AddSingleton(FakeGrainFactory.For((_, _) => Cluster)).AddKvApi(new ApiOptions())
            .AddRequestTimeouts(static timeouts => timeouts.DefaultPolicy = new() { Timeout = TimeSpan.FromMilliseconds(50) });
        await using var app = builder.Build();
        app.UseRequestTimeouts();
        app.MapGroup("/kv").MapKvApi();
        app.MapGet("/slow", static (CancellationToken token) => Task.Delay(Timeout.Infinite, token));
        await app.StartAsync();

        using var http = app.GetTestClient();
        var poll = http.GetStringAsync($"/kv{Path}?wait=60");
        await Eventually.TrueAsync(() => Task.FromResult(!Cluster.Requests.IsEmpty), "the watcher waits");
        Assert.Equal(HttpStatusCode.GatewayTimeout, (await http.GetAsync("/slow")).StatusCode);
        Give("c1", Put("k"));
        Assert.Contains("c1", await poll);
    }

    [Fact]
    public async Task An_event_source_that_reconnects_during_an_outage_is_told_to_retry_and_keeps_its_cursor()
    {
        Fail(KvErrorCode.QuorumNotMet);
        await AssertReconnectsAsync("quorum-not-met");
        Cluster.Fault = static _ => throw new OrleansException("The gateway is gone.");
        await AssertReconnectsAsync("cluster-unavailable");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await GetAsync("/health/ready", ("Accept", "text/event-stream"))).StatusCode);
    }

    private async Task AssertReconnectsAsync(string code)
    {
        using var stream = await OpenAsync("", "c1");
        Assert.Equal((HttpStatusCode.OK, "text/event-stream"), (stream.StatusCode, stream.Content.Headers.ContentType!.MediaType));
        Assert.Matches($"^retry: 1000\nid: c1\nevent: error\ndata: .*{code}.*\n\n$", await stream.Content.ReadAsStringAsync());
    }

    private static Change Put(string key, int bytes = 1) =>
        new(key, false, [new ValueContent([.. new byte[bytes]], "text/plain", 0, false, null)]);

    private void Give(string next, params Change[] changes) => Cluster.Feed.Writer.TryWrite(new(null, [.. changes], next, false));

    private void Fail(KvErrorCode code) => Cluster.Feed.Writer.TryWrite(new(new RequestError(code, "No."), [], null, false));

    private Task<HttpResponseMessage> OpenAsync(string query = "", string id = "") => Client.SendAsync(
        new HttpRequestMessage(HttpMethod.Get, Path + query) { Headers = { { "Accept", "text/event-stream" }, { "Last-Event-ID", id } } },
        HttpCompletionOption.ResponseHeadersRead);
}

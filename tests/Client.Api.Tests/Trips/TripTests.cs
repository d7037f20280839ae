using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Access;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Fakes;
using OrleansKv.Coordination;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.Trips;

public sealed class TripTests : ApiTest
{
    private const string Keys = "/v1/buckets/b/keys/", Write = $"PUT {Keys}first\n\nv";

    public static TheoryData<string, byte[]> Malformed => new()
    {
        { "cut off", [1, 1, 0] },
        { "cut off", [1, 1, 255, 255, 255, 255, 0] },
        { "numbered from 0", SentTrip.Frame(0, 1, $"GET {Keys}k\n") },
        { "numbered from 0", SentTrip.Frame(0, 2, "a second body") },
        { "numbered from 0", SentTrip.Frame(1, 9, "") },
        { "printable ASCII", SentTrip.Frame(1, 1, $"GET {Keys}k") },
        { "printable ASCII", SentTrip.Frame(1, 1, $"GET {Keys}ä\n") },
        { "printable ASCII", SentTrip.Frame(1, 1, $"GET {Keys}k\r\n") },
        { "a method, a space", SentTrip.Frame(1, 1, "\n") },
        { "a method, a space", SentTrip.Frame(1, 1, $"GET {Keys}k HTTP/1.1\n") },
        { "NUL", SentTrip.Frame(1, 1, $"PUT {Keys}%00\n") },
        { "for one key", SentTrip.Frame(1, 1, "GET /v1/buckets/b/changes\n") },
        { "for one key", SentTrip.Frame(1, 1, "POST /v1/trips\n") },
        { "for one key", SentTrip.Frame(1, 1, $"PATCH {Keys}k\n") },
        { "Name: value", SentTrip.Frame(1, 1, $"PUT {Keys}k\nIf-Match : *\n") },
        { "100 headers", SentTrip.Frame(1, 1, $"GET {Keys}k\n" + string.Concat(Enumerable.Repeat("A: b\n", 101))) },
        { "belong to the trip", SentTrip.Frame(1, 1, $"GET {Keys}k\nauthorization: Bearer other\n") },
        { "belong to the trip", SentTrip.Frame(1, 1, $"PUT {Keys}k\nContent-Length: 1\n") },
    };

    [Fact]
    public async Task Each_call_means_what_it_means_alone()
    {
        await PutAsync(Object("old"), "old"u8.ToArray(), "text/plain");
        await PutAsync(Object("gone"), []);
        await PutAsync(Object("twice"), []);
        await PutAsync(Object("twice"), []);
        var answers = await SentTrip.RunAsync(
            Client,
            $"PUT {Keys}a%2Fb?w=3&ttl=1h\nContent-Type: a/b\nIdempotency-Key: id\nX-Kv-First-Attempt: true\n\nnew",
            $"GET {Keys}old",
            $"HEAD {Keys}old",
            $"PUT {Keys}old\nIf-None-Match: *\n\nother",
            $"DELETE {Keys}gone",
            $"GET {Keys}missing",
            $"GET {Keys}twice",
            $"POST {Keys}old/touch?ttl=1h",
            $"GET {Keys}old?unknown=1");

        Assert.Equal([204, 200, 200, 412, 204, 404, 300, 204, 400], answers.Select(static answer => answer.Status));
        Assert.All(answers, static answer => Assert.True(answer.IsWhole));
        var put = Cluster.Requests.OfType<PutRequest>().Single(static request => request.Key.Key == "a/b");
        Assert.Equal(("a/b", "id", true, TimeSpan.FromHours(1)), (put.ContentType, put.IdempotencyKey, put.IsKeyNew, put.Ttl));
        Assert.Equal("new", await Client.GetStringAsync(Object("a%2Fb")));
        Assert.Equal(("old", ""), (answers[1].Body, answers[2].Body));
        var alone = await GetAsync(Object("old"));
        foreach (var (name, values) in alone.Headers.NonValidated.Concat(alone.Content.Headers.NonValidated))
        {
            if (name is not ("Date" or "Cache-Control" or "Content-Security-Policy" or "X-Content-Type-Options"))
                Assert.Contains($"\n{name}: {values}\n", answers[1].Head);
        }

        Assert.DoesNotContain(Host.Log.Entries, static entry => entry.Level >= LogLevel.Warning);
    }

    [Theory]
    [MemberData(nameof(Malformed))]
    public async Task A_malformed_trip_is_refused_and_none_of_its_calls_runs(string problem, byte[] rest)
    {
        var response = await SentTrip.PostAsync(Client, [.. SentTrip.BodyOf(Write), .. rest]);
        Assert.Contains(problem, await ProblemAsync(response, HttpStatusCode.BadRequest, "invalid-argument"));
        Assert.Empty(Cluster.Requests);
    }

    [Fact]
    public async Task A_trip_has_a_limit_of_calls_and_one_of_bytes()
    {
        var largest = $"PUT {Keys}k\n\n";
        largest += new string('v', TripFormat.MaxBytes - SentTrip.BodyOf(largest).Length);
        await ProblemAsync(await SentTrip.PostAsync(Client, SentTrip.BodyOf(largest + "v")), (HttpStatusCode)413, "value-too-large");
        var tooMany = await SentTrip.PostAsync(Client, SentTrip.BodyOf(Enumerable.Repeat(Write, TripFormat.MaxCalls + 1)));
        Assert.Contains("at most 128 calls", await ProblemAsync(tooMany, HttpStatusCode.BadRequest, "invalid-argument"));
        Assert.Empty(Cluster.Requests);

        Assert.Equal(204, Assert.Single(await SentTrip.RunAsync(Client, largest)).Status);
        Assert.Equal(TripFormat.MaxCalls, (await SentTrip.RunAsync(Client, Enumerable.Repeat(Write, TripFormat.MaxCalls))).Length);
        Assert.Empty(await SentTrip.RunAsync(Client));
    }

    [Fact]
    public async Task A_slow_call_and_a_failing_one_harm_no_other()
    {
        var slow = new TaskCompletionSource<RequestError?>();
        // The calls of a trip reach the cluster in their order.
        Cluster.Fault = _ => Cluster.Requests.Count switch { 1 => new(slow.Task), 2 => throw new TimeoutException(), _ => default };
        using var trip = await SentTrip.SendAsync(Client, Write, Write, Write);
        var (failed, fast) = ((await trip.NextAsync())!, (await trip.NextAsync())!);
        Assert.Equal([(1, 503), (2, 204)], new[] { failed, fast }.Select(static answer => (answer.Call, answer.Status)));
        Assert.Contains("\"outcome\":\"unknown\"", failed.Body);
        slow.SetResult(null);
        Assert.Equal(204, Assert.Single(await trip.RestAsync()).Status);
    }

    [Fact]
    public async Task The_calls_of_a_client_that_has_left_are_cancelled()
    {
        var tokens = new List<CancellationToken>();
        Cluster.Fault = async token =>
        {
            tokens.Add(token);
            if (tokens.Count < 3) await Task.Delay(Timeout.Infinite, token);
            return null;
        };
        using var http = new HttpClient(new SocketsHttpHandler { MaxResponseDrainSize = 0 }) { BaseAddress = Client.BaseAddress };
        using (var trip = await SentTrip.SendAsync(http, Write, Write, Write)) Assert.Equal(2, (await trip.NextAsync())!.Call);
        await Eventually.TrueAsync(
            () => Task.FromResult(tokens is [{ IsCancellationRequested: true }, { IsCancellationRequested: true }, _]),
            "both are cancelled");
    }

    [Fact]
    public async Task Each_call_needs_its_own_right_and_takes_the_key_to_the_nodes()
    {
        Cluster.Keys = GateTests.KeyOf(new AccessGrant("b", AccessRights.Read));
        await ProblemAsync(await SentTrip.PostAsync(Client, SentTrip.BodyOf(Write)), HttpStatusCode.Unauthorized, "unauthorized");
        object? shown = null;
        Cluster.Fault = _ =>
        {
            shown = RequestContext.Get(PresentedKey.ContextName);
            return default;
        };
        Client.DefaultRequestHeaders.Authorization = new("Bearer", GateTests.Secret);
        var answers = await SentTrip.RunAsync(Client, Write, "GET /v1/buckets/other/keys/k", $"GET {Keys}k", $"DELETE {Keys}k");
        Assert.Equal([403, 403, 404, 403], answers.Select(static answer => answer.Status));
        Assert.IsType<GetRequest>(Assert.Single(Cluster.Requests));
        Assert.Equal(GateTests.Secret, shown);
    }

    [Fact]
    public async Task Calls_count_against_a_rate_limit_and_their_trip_only_if_it_is_empty()
    {
        await using var host = await ApiHost.StartAsync(new() { ClientRequestsPerSecond = 5 }, time: new ManualTime());
        await SentTrip.RunAsync(host.Client);
        await SentTrip.RunAsync(host.Client, Write);
        var answers = await SentTrip.RunAsync(host.Client, Write, Write, Write, Write);
        Assert.Equal([204, 204, 204, 429], answers.Select(static answer => answer.Status));
        Assert.Contains("\nRetry-After: 1\n", answers[3].Head);
        Assert.Equal(HttpStatusCode.TooManyRequests, (await SentTrip.PostAsync(host.Client, [])).StatusCode);
    }

    [Fact]
    public async Task Each_call_meets_the_limits_of_the_door()
    {
        await using var host = await ApiHost.StartAsync(new() { MaxValueBytes = 3, MaxConcurrentRequests = 3 });
        var slow = new TaskCompletionSource<RequestError?>();
        host.Cluster.Fault = _ => new(slow.Task);
        using var trip = await SentTrip.SendAsync(host.Client, Write + "too long", Write, Write, Write);
        slow.SetResult(null);
        var answers = await trip.RestAsync();
        Assert.Equal([413, 204, 204, 503], answers.Select(static answer => answer.Status));
        Assert.Contains("\"outcome\":\"not-done\"", answers[3].Body);
    }

    [Fact]
    public async Task Answers_that_nobody_reads_hold_a_bounded_share_and_make_way()
    {
        const int size = 16 << 20;
        var time = new ManualTime();
        await using var host = await ApiHost.StartAsync(new() { MaxValueBytes = size, MaxValueBytesInFlight = 2 * size }, time: time);
        var (downloads, value) = (host.Services.GetRequiredService<FrontDoorAdmission>().Downloads, new string('v', size));
        (await host.Client.PutAsync(Object("large"), new StringContent(value))).EnsureSuccessStatusCode();
        using var unread = await SentTrip.SendAsync(host.Client, Enumerable.Repeat($"GET {Keys}large", 10).Append(Write));
        // Once its own send waits, the trip counts too: the buffer that it sends, the next one, and its request.
        Assert.InRange(downloads.Bytes, 2 * size, (3 * size) + 4_096 + (4 * ResponseBody.PieceBytes) + TripFormat.MaxBytes);

        await Eventually.TrueAsync(
            async () =>
            {
                time.Advance(TimeSpan.FromSeconds(5));
                using var other = await host.Client.GetAsync(Object("large"));
                return other.IsSuccessStatusCode;
            },
            "another client gets room");
        var answers = await unread.RestAsync();
        Assert.Contains(answers, static answer => answer is { Status: 503, IsWhole: true });
        Assert.Contains(answers, static answer => answer is { Status: 200, IsWhole: false });
        Assert.DoesNotContain(answers, static answer => answer is { Status: 200, IsWhole: true, Body.Length: not size });
        Assert.True(answers[^1] is { Status: 204, IsWhole: true });
        await Eventually.TrueAsync(() => Task.FromResult(downloads is { Count: 0, Bytes: 0 }), "all room is given back");
    }

    [Fact]
    public async Task Large_answers_arrive_whole_beside_each_other()
    {
        var values = Enumerable.Range(0, 10).Select(static i => string.Concat(Enumerable.Range(i, 50_000))).ToArray();
        foreach (var (i, value) in values.Index()) await Client.PutAsync(Object($"k{i}"), new StringContent(value));
        var answers = await SentTrip.RunAsync(Client, values.Select(static (_, i) => $"GET {Keys}k{i}"));
        Assert.Equal(values.Select(static value => (value, true)), answers.Select(static answer => (answer.Body, answer.IsWhole)));
    }

    [Fact]
    public async Task A_stored_media_type_that_no_header_can_carry_fails_its_read_alone()
    {
        await Cluster.PutAsync(new(("b", "bad"), [], "a/b\nETag: forged", null, null, null, null, null, null), default);
        var answers = await SentTrip.RunAsync(Client, $"GET {Keys}bad", Write);
        Assert.Equal([500, 204], answers.Select(static answer => answer.Status));
    }
}

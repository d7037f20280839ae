using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using OrleansKv.Commands.Data;
using OrleansKv.Commands.Processes;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Tool.Drill.Consensus;

/// <summary>How a client sends a write.</summary>
internal enum Sending
{
    Once,
    OnceWithKey,

    /// <summary>With an idempotency key, and again to the next nodes. One in ten is repeated even after it was answered.</summary>
    Repeated,
}

/// <summary>A call of the history, with the node that got it first.</summary>
internal sealed record RecordedCall(string Key, int Node, Sending Sending, KeyCall Call);

/// <summary>Makes calls to a linearizable bucket in plain HTTP, and records what their clients saw.</summary>
internal sealed class CallRecorder(IReadOnlyList<HttpClient> doors)
{
    private const string Bucket = "/v1/buckets/linearizable-drill";
    private const int Attempts = 3;
    private const int CreateSeconds = 60;
    private readonly Stopwatch _clock = Stopwatch.StartNew();

    public ConcurrentQueue<RecordedCall> Calls { get; } = new();

    /// <summary>Broken promises that the history does not show.</summary>
    public ConcurrentQueue<string> Problems { get; } = new();

    private long Microseconds => _clock.Elapsed.Ticks / TimeSpan.TicksPerMicrosecond;

    public async Task CreateBucketAsync(CancellationToken cancellationToken)
    {
        var refusal = "";
        if (!await Programs.UntilAsync(CreatesAsync, CreateSeconds, cancellationToken))
            throw new CommandException($"The bucket could not be created: {refusal}");

        async Task<bool> CreatesAsync()
        {
            using var response = await doors[0].PutAsJsonAsync(Bucket, new { consistency = "linearizable" }, cancellationToken);
            refusal = await response.Content.ReadAsStringAsync(cancellationToken);
            return response.IsSuccessStatusCode;
        }
    }

    /// <summary>The node gets <paramref name="seconds"/> for each request, and the client waits one more.</summary>
    public async Task<KeyCall> CallAsync(string key, KeyCall call, int node, Sending sending, int seconds = 5)
    {
        if (call.Kind == CallKind.Read) sending = Sending.Once;
        var (id, start) = (sending == Sending.Once ? null : Guid.NewGuid().ToString("N"), Microseconds);
        var answer = await SendAsync(key, call, node, id, seconds);
        for (var attempt = 1; sending == Sending.Repeated && attempt < Attempts && !IsAnswered(answer); attempt++)
        {
            // "Not done" is true of one request only. An earlier one may still take effect.
            if (await SendAsync(key, call, node + attempt, id, seconds) is { Outcome: not CallOutcome.NotDone } next) answer = next;
        }

        Calls.Enqueue(new RecordedCall(key, node, sending, answer with { Start = start, End = Microseconds }));
        if (sending == Sending.Repeated && IsAnswered(answer) && start % 10 == 0)
        {
            var again = await SendAsync(key, call, node + 1, id, seconds);
            if (IsAnswered(again) && again != answer) Problems.Enqueue($"{key}: a repeat got another answer: {answer}, then {again}");
        }

        return answer;
    }

    public static bool IsAnswered(KeyCall call) => call.Outcome is not (CallOutcome.NotDone or CallOutcome.Unknown);

    private async Task<KeyCall> SendAsync(string key, KeyCall call, int node, string? id, int seconds)
    {
        using var request = RequestOf(key, call, seconds);
        if (id is not null) request.Headers.Add("Idempotency-Key", id);
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(seconds + 1));
        try
        {
            using var response = await doors[node % doors.Count].SendAsync(request, patience.Token);
            return AnswerOf(key, call, response, await response.Content.ReadAsStringAsync(patience.Token));
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            var wasNotSent = exception is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
            return call with { Outcome = wasNotSent || call.Kind == CallKind.Read ? CallOutcome.NotDone : CallOutcome.Unknown };
        }
    }

    private static HttpRequestMessage RequestOf(string key, KeyCall call, int seconds)
    {
        var path = $"{Bucket}/keys/{key}{(call.Kind == CallKind.Touch ? "/touch" : "")}?timeout={seconds}s"
            + (call.Expires ? "&ttl=1s" : call.Kind == CallKind.Touch ? "&ttl=none" : "");
        // Every write has content: HttpClient may send a request without any again by itself.
        HttpRequestMessage request = call.Kind switch
        {
            CallKind.Read => new(HttpMethod.Get, path),
            CallKind.Put => new(HttpMethod.Put, path) { Content = new StringContent(call.Value!) },
            CallKind.Delete => new(HttpMethod.Delete, path) { Content = new ByteArrayContent([]) },
            CallKind.Touch => new(HttpMethod.Post, path) { Content = new ByteArrayContent([]) },
            _ => new(HttpMethod.Post, path) { Content = JsonContent.Create(new { increment = call.By }) },
        };
        if (call.IfAbsent) request.Headers.Add("If-None-Match", "*");
        if (call.IfRevision is { } revision) request.Headers.Add("If-Match", $"\"{revision}\"");
        return request;
    }

    private KeyCall AnswerOf(string key, KeyCall call, HttpResponseMessage response, string body)
    {
        if (response.IsSuccessStatusCode)
        {
            var revision = response.Headers.TryGetValues("X-Kv-Revision", out var values) ? KeyModel.Number(values.First()) : null;
            if (revision is null && call.Kind != CallKind.Delete) Problems.Enqueue($"{key}: a {call.Kind} got no revision.");
            return call with { Revision = revision, Value = call.Kind is CallKind.Read or CallKind.Increment ? body.Trim() : call.Value };
        }

        if (response.StatusCode == HttpStatusCode.PreconditionFailed) return call with { Outcome = CallOutcome.ConditionFailed };
        if (response.StatusCode == HttpStatusCode.NotFound && call.Kind is not (CallKind.Put or CallKind.Increment))
            return call with { Outcome = CallOutcome.Missing };
        var outcome = call.Kind == CallKind.Read ? "not-done"
            : body.StartsWith('{') && JsonElement.Parse(body).TryGetProperty("outcome", out var said) ? said.GetString() : null;
        if (outcome is null || response.StatusCode is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout))
            Problems.Enqueue($"{key}: a {call.Kind} got an unexpected {(int)response.StatusCode}: {body}");
        return call with { Outcome = outcome == "not-done" ? CallOutcome.NotDone : CallOutcome.Unknown };
    }
}

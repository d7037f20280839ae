using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using OrleansKv.Tool.Drill.Linearizability;

namespace OrleansKv.Cluster.Network.Transactions;

/// <summary>What a client learned of a transaction.</summary>
internal sealed record Answer(CallOutcome Outcome, string Body)
{
    public bool IsDecided => Outcome is CallOutcome.Ok or CallOutcome.ConditionFailed;

    public long[] Revisions => [.. Results.Select(static result => result.GetProperty("revision").GetInt64())];

    /// <summary>What gets found. A missing key counts as 0.</summary>
    public long[] Numbers => [.. Results.Select(static result =>
        result.TryGetProperty("value", out var value) ? long.Parse(value.GetBytesFromBase64(), CultureInfo.InvariantCulture) : 0)];

    private JsonElement.ArrayEnumerator Results => JsonElement.Parse(Body).GetProperty("results").EnumerateArray();
}

/// <summary>Sends transactions in plain HTTP, with the default timeout.</summary>
internal sealed class Teller(Server[] nodes)
{
    private const int Attempts = 3;

    /// <summary>Answers that no fault excuses.</summary>
    public ConcurrentQueue<string> Problems { get; } = [];

    public async Task<Answer> SendAsync(int node, object[] operations, string? idempotencyKey = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v1/transactions");
        request.Content = JsonContent.Create(new { operations });
        if (idempotencyKey is not null) request.Headers.Add("Idempotency-Key", idempotencyKey);
        try
        {
            using var response = await nodes[node % nodes.Length].Http.SendAsync(request);
            var body = await response.Content.ReadAsStringAsync();
            return new(OutcomeOf(response.StatusCode, body), body);
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            var wasNotSent = exception is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError };
            return new(wasNotSent ? CallOutcome.NotDone : CallOutcome.Unknown, exception.Message);
        }
    }

    /// <summary>Asks the next nodes while there is no decision.</summary>
    public async Task<Answer> RepeatAsync(int node, object[] operations, string idempotencyKey)
    {
        var answer = await SendAsync(node, operations, idempotencyKey);
        for (var attempt = 1; attempt < Attempts && !answer.IsDecided; attempt++)
        {
            // "Not done" is true of one request only. An earlier one may still take effect.
            if (await SendAsync(node + attempt, operations, idempotencyKey) is { Outcome: not CallOutcome.NotDone } next) answer = next;
        }

        return answer;
    }

    /// <summary>For operations that may safely happen twice.</summary>
    public async Task<Answer> InsistAsync(int node, object[] operations)
    {
        Answer? answer = null;
        await ProcessCluster.EventuallyAsync("a transaction succeeds", async () =>
        {
            answer = await SendAsync(node, operations);
            AssertNoProblem();
            return answer.Outcome == CallOutcome.Ok;
        });
        return answer!;
    }

    public void AssertNoProblem() => Assert.True(Problems.IsEmpty, $"{Problems.Count} problems:\n{string.Join('\n', Problems.Take(10))}");

    private CallOutcome OutcomeOf(HttpStatusCode status, string body)
    {
        if (status == HttpStatusCode.OK) return CallOutcome.Ok;
        if (status == HttpStatusCode.PreconditionFailed) return CallOutcome.ConditionFailed;
        var outcome = body.StartsWith('{') && JsonElement.Parse(body).TryGetProperty("outcome", out var said) ? said.GetString() : null;
        if (outcome is null || status is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout))
            Problems.Enqueue($"An unexpected {(int)status}: {body}");
        return outcome == "not-done" ? CallOutcome.NotDone : CallOutcome.Unknown;
    }
}

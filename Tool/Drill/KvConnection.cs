using System.Text;
using OrleansKv.Commands.Data;

namespace OrleansKv.Tool.Drill;

/// <summary>
/// Puts and gets over HTTP. A request whose entry node went away before it was answered is sent again, to the next node, as a load balancer or a client's library would do when
/// the connection breaks: the answer is then 503 <c>cluster-unavailable</c>, and no other one is repeated.
/// </summary>
/// <param name="http">Talks to the front door.</param>
/// <param name="isStrict">Whether only home replicas count.</param>
internal sealed class KvConnection(HttpClient http, bool isStrict = false)
{
    /// <summary>The bucket that all keys are in.</summary>
    public const string Bucket = "drill";

    private const string ContextHeader = "X-Kv-Context";
    private const string EntryLost = "503 cluster-unavailable";
    private const int MaxAttempts = 3;

    private readonly string _sloppy = isStrict ? "&sloppy=false" : "";

    /// <summary>Writes a value to a quorum.</summary>
    public Task<KvAnswer> PutAsync(string key, string value, string? context, CancellationToken cancellationToken) =>
        SendAsync($"{key}?w=quorum", value, context, cancellationToken);

    /// <summary>Reads all siblings with the quorum <paramref name="r"/>. None is a success too, which the caller must judge.</summary>
    public Task<KvAnswer> GetAsync(string key, string r, CancellationToken cancellationToken) =>
        SendAsync($"{key}?r={r}", null, null, cancellationToken);

    private async Task<KvAnswer> SendAsync(string target, string? value, string? context, CancellationToken cancellationToken)
    {
        var (began, method) = (Stopwatch.GetTimestamp(), value is null ? HttpMethod.Get : HttpMethod.Put);
        for (var attempt = 1; ; attempt++)
        {
            using var request = new HttpRequestMessage(method, $"/v1/buckets/{Bucket}/keys/{target}{_sloppy}");
            if (value is not null) request.Content = new StringContent(value);
            if (context is not null) request.Headers.TryAddWithoutValidation(ContextHeader, context);
            var (error, values, seen) = await SendOnceAsync(request, cancellationToken);
            if (error?.Kind != EntryLost || attempt == MaxAttempts)
                return new(error, values, seen, attempt, Stopwatch.GetElapsedTime(began));
        }
    }

    private async Task<(KvError?, List<string>, string?)> SendOnceAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await http.SendAsync(request, cancellationToken);
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            var context = response.Headers.TryGetValues(ContextHeader, out var contexts) ? contexts.First() : null;
            return (request.Method.Method, (int)response.StatusCode) switch
            {
                ("PUT", 204) or ("GET", 404) => (null, [], context),
                ("GET", 200) => (null, [body], context),
                ("GET", 300) => (null, Siblings(body), context),
                (_, var status) => (new KvError($"{status} {ApiRequests.FieldOf(body, "code")}".TrimEnd(), body), [], null),
            };
        }
        catch (Exception exception) when (exception is HttpRequestException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return (new KvError(exception is HttpRequestException ? "no connection" : "no answer", exception.Message), [], null);
        }
    }

    private static List<string> Siblings(string body) => [.. JsonElement.Parse(body).GetProperty("siblings").EnumerateArray()
        .Select(static sibling => Encoding.UTF8.GetString(sibling.GetProperty("value").GetBytesFromBase64()))];
}

/// <summary>The answer to a put or a get.</summary>
/// <param name="Error">Null when it is a success.</param>
/// <param name="Values">The siblings that a get found; none when the key has no value.</param>
/// <param name="Context">The context, where the answer had one.</param>
/// <param name="Attempts">How often the request was sent.</param>
/// <param name="Latency">From the first attempt to the answer.</param>
internal sealed record KvAnswer(KvError? Error, IReadOnlyList<string> Values, string? Context, int Attempts, TimeSpan Latency);

/// <summary>An answer that is no success.</summary>
/// <param name="Kind">Status and code, to count by.</param>
/// <param name="Detail">What the answer said.</param>
internal sealed record KvError(string Kind, string Detail);

using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Changes;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.Problems;

/// <summary>Writes problem details (RFC 9457) as <c>application/problem+json</c>.</summary>
internal sealed class ProblemWriter(ApiOptions options)
{
    /// <summary>The media type of every error.</summary>
    public const string MediaType = "application/problem+json";

    /// <summary>The longest path that is repeated in <c>instance</c>; a longer one is left out.</summary>
    private const int MaxInstanceLength = 4_096;

    /// <summary>What <c>Retry-After</c> says on a 503.</summary>
    private readonly string _retryAfter = options.RetryAfterSeconds.ToString(CultureInfo.InvariantCulture);

    /// <summary>Answers with a problem. The response must not have started; headers set before stay.</summary>
    public Task WriteAsync(HttpContext context, ProblemKind kind, string detail) => WriteAsync(context, kind, detail, null);

    /// <summary>Answers with a coordinator's error, naming each replica's part where replicas were asked.</summary>
    public Task WriteAsync(HttpContext context, RequestError error, Action<Utf8JsonWriter>? addFields = null) =>
        WriteAsync(context, error.IsOverQuota ? ProblemKind.OverQuota : ProblemKind.Of(error.Code), error.Detail, error, addFields);

    /// <summary>Answers 503 to a request that has not begun.</summary>
    public Task RefuseForNowAsync(HttpContext context, string detail) =>
        WriteAsync(context, ProblemKind.ClusterUnavailable, detail, new RequestError(KvErrorCode.Overloaded, detail).NotDone());

    /// <summary>Answers 405, and names the allowed methods.</summary>
    public Task RefuseMethodAsync(HttpContext context, string allowed)
    {
        context.Response.Headers.Allow = allowed;
        return WriteAsync(
            context, ProblemKind.MethodNotAllowed, $"The method {context.Request.Method} is not supported here; use one of: {allowed}.");
    }

    private Task WriteAsync(
        HttpContext context, ProblemKind kind, string detail, RequestError? error, Action<Utf8JsonWriter>? addFields = null)
    {
        var body = new ArrayBufferWriter<byte>(512);
        using (var json = new Utf8JsonWriter(body, JsonText.Options))
            WriteJson(json, context, kind, detail, error, addFields);

        var response = context.Response;
        if (kind == ProblemKind.Overloaded && DoorQueue.TicketOf(context) is { } ticket) ticket.IsRefused = true;
        if (kind.Status == StatusCodes.Status503ServiceUnavailable)
            response.Headers.RetryAfter = _retryAfter;
        if (EventSourceRetry.Applies(context, kind)) return EventSourceRetry.SendAsync(context, body.WrittenSpan);
        response.StatusCode = kind.Status;
        return JsonText.SendAsync(context, body.WrittenMemory, MediaType);
    }

    internal static void WriteJson(
        Utf8JsonWriter json, HttpContext context, ProblemKind kind, string detail, RequestError? error,
        Action<Utf8JsonWriter>? addFields = null)
    {
        json.WriteStartObject();
        json.WriteString("type", kind.Type);
        json.WriteString("title", kind.Title);
        json.WriteNumber("status", kind.Status);
        json.WriteString("code", kind.Code);
        json.WriteString("detail", detail);
        if ((error is null ? OutcomeOf(context, kind) : error.Outcome) is { } outcome)
            json.WriteString("outcome", EnumText.Of(outcome));
        addFields?.Invoke(json);
        if (InstanceOf(context) is { } instance)
            json.WriteString("instance", instance);
        json.WriteString("traceId", TraceIdOf(context));
        if (error is not null && (error.Code == KvErrorCode.QuorumNotMet || !error.Replicas.IsDefaultOrEmpty))
            WriteQuorum(json, error);
        json.WriteEndObject();
    }

    /// <summary>What became of a write that the front door itself has refused or given up.</summary>
    private static FailureOutcome? OutcomeOf(HttpContext context, ProblemKind kind) =>
        HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method) || kind == ProblemKind.PlanRefused ? null
        : kind.Status < StatusCodes.Status500InternalServerError || kind == ProblemKind.Overloaded ? FailureOutcome.NotDone
        : FailureOutcome.Unknown;

    internal static void WriteQuorum(Utf8JsonWriter json, RequestError error)
    {
        json.WriteNumber("needed", error.Needed);
        json.WriteNumber("got", error.Got);
        json.WriteStartArray("replicas");
        foreach (var replica in error.Replicas.IsDefault ? [] : error.Replicas)
        {
            json.WriteStartObject();
            json.WriteString("node", replica.Node);
            json.WriteString("status", EnumText.Of(replica.Status));
            json.WriteString("detail", replica.Detail);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    /// <summary>The path as the client wrote it, without the query.</summary>
    private static string? InstanceOf(HttpContext context)
    {
        var target = context.Features.Get<IHttpRequestFeature>()?.RawTarget;
        if (string.IsNullOrEmpty(target))
            return null;
        var end = target.IndexOf('?', StringComparison.Ordinal);
        var length = end < 0 ? target.Length : end;
        return length > MaxInstanceLength ? null : target[..length];
    }

    /// <summary>What names a request in its answer and in the log: its span, else the client's, else its connection and number.</summary>
    public static string TraceIdOf(HttpContext context) => Activity.Current?.Id
        ?? (context.Request.Headers.TraceParent is [{ } sent] && ActivityContext.TryParse(sent, null, out _)
            ? sent
            : context.TraceIdentifier);
}

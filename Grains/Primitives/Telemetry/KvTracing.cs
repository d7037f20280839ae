using System.Diagnostics;
using System.Text.Json;

namespace OrleansKv.Primitives.Telemetry;

/// <summary>The traces of OrleansKv, from one activity source. No tag ever holds a key, a bucket or a value.</summary>
internal static class KvTracing
{
    private static readonly ActivitySource Source = new(KvMetrics.Name);

    /// <summary>Starts the span of a client request, in the trace that the request has brought; null, and free, when nobody listens.</summary>
    internal static Activity? Start(KvOperation operation) =>
        Source.HasListeners() ? Source.StartActivity(operation.SpanName, ActivityKind.Internal, Activity.Current is null ? TraceParent.Received : default) : null;

    /// <summary>Notes how a request ended.</summary>
    internal static void Note(this Activity? span, RequestError? error)
    {
        if (span is null || error is null) return;
        span.SetTag("kv.outcome", KvOutcome.Of(error));
        span.SetTag("kv.quorum.needed", error.Needed);
        span.SetTag("kv.quorum.got", error.Got);
        if (error.Code is KvErrorCode.QuorumNotMet or KvErrorCode.DeadlineExceeded or KvErrorCode.Overloaded) span.SetStatus(ActivityStatusCode.Error, error.Detail);
    }
}

/// <summary>A client operation, as metrics and traces name it.</summary>
internal sealed record KvOperation(string Name)
{
    public static KvOperation Get { get; } = new("get");

    public static KvOperation Put { get; } = new("put");

    public static KvOperation PutMany { get; } = new("put-many");

    public static KvOperation Delete { get; } = new("delete");

    public static KvOperation Touch { get; } = new("touch");

    public static KvOperation Transaction { get; } = new("transaction");

    /// <summary>An operation on a value of a data type.</summary>
    public static KvOperation Update { get; } = new("update");

    public static KvOperation Append { get; } = new("append");

    public static KvOperation Trim { get; } = new("trim");

    /// <summary>A page of a partition.</summary>
    public static KvOperation Range { get; } = new("range");

    /// <summary>Redis commands for one key.</summary>
    public static KvOperation Redis { get; } = new("redis");

    /// <summary>The name of the operation's span.</summary>
    public string SpanName { get; } = $"kv.{Name}";
}

/// <summary>How a request ended, as metrics and traces name it.</summary>
internal static class KvOutcome
{
    public const string Done = "ok";

    public const string OverQuota = "over_quota";

    public const string Cancelled = "cancelled";

    /// <summary>The coordinator itself failed.</summary>
    public const string Failed = "error";

    private static readonly Dictionary<KvErrorCode, string> Names = Enum.GetValues<KvErrorCode>()
        .ToDictionary(static code => code, static code => JsonNamingPolicy.SnakeCaseLower.ConvertName(code.ToString()));

    /// <summary>All of them but the good one.</summary>
    public static IEnumerable<string> Failures => [.. Names.Values, OverQuota, Cancelled, Failed];

    public static string Of(RequestError? error) =>
        error is null ? Done : error.IsOverQuota ? OverQuota : Names.GetValueOrDefault(error.Code, Failed);
}

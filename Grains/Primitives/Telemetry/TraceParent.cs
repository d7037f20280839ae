using System.Diagnostics;

namespace OrleansKv.Primitives.Telemetry;

/// <summary>
/// Takes a trace along with the calls of grains, in the way of Orleans' own propagation. That makes spans of every call, and has to be
/// switched on: a request needs its coordinator's alone.
/// </summary>
internal static class TraceParent
{
    private const string Parent = "traceparent";
    private const string State = "tracestate";

    /// <summary>The span that the running call of a grain came from; none when it has brought no trace.</summary>
    public static ActivityContext Received =>
        ActivityContext.TryParse(RequestContext.Get(Parent) as string, RequestContext.Get(State) as string, isRemote: true, out var span)
            ? span
            : default;

    /// <summary>Has the calls that this method's caller goes on to make belong to the current span.</summary>
    public static void Send()
    {
        // The web server makes a span for its log, which nobody follows: it has no source, and came from nowhere.
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C } span) return;
        if (span.Source.Name.Length == 0 && span.ParentId is null) return;
        RequestContext.Set(Parent, span.Id!);
        if (span.TraceStateString is { } state) RequestContext.Set(State, state);
    }
}

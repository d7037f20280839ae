using System.Text;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Changes;

/// <summary>An <c>EventSource</c> closes for good at any status but 200. So it gets a transient failure as a stream of one event.</summary>
internal static class EventSourceRetry
{
    public static bool Applies(HttpContext context, ProblemKind kind) =>
        kind.Status is StatusCodes.Status429TooManyRequests or >= StatusCodes.Status500InternalServerError
        && HttpMethods.IsGet(context.Request.Method)
        && context.GetEndpoint()?.Metadata.GetMetadata<RawRouteMetadata>()?.Route == RawRoute.Changes
        && Negotiation.Prefers(context.Request.Headers.Accept, ChangeWriter.EventStream);

    public static Task SendAsync(HttpContext context, ReadOnlySpan<byte> problem)
    {
        var response = context.Response;
        (response.StatusCode, response.Headers.CacheControl) = (StatusCodes.Status200OK, "no-store");
        var seconds = long.TryParse(response.Headers.RetryAfter, out var asked) ? Math.Max(1, asked) : 1;
        // A client may forget its cursor at the first event of a stream without an id.
        var id = context.Request.Headers[ChangesQuery.LastEventId] is [[_, ..] last] && ChangeWriter.IsId(last) ? $"id: {last}\n" : "";
        var text = $"retry: {seconds * 1000}\n{id}event: error\ndata: {Encoding.UTF8.GetString(problem)}\n\n";
        return JsonText.SendAsync(context, Encoding.UTF8.GetBytes(text), ChangeWriter.EventStream);
    }
}

using System.Diagnostics;
using System.Globalization;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Primitives.Telemetry;

namespace OrleansKv.Client.Api.Routing;

/// <summary>
/// Runs each request of the API: refuses overload and forged requests of browsers, and turns failures into problem details.
/// </summary>
internal sealed class FrontDoor(
    FrontDoorAdmission admission, AccessGate gate, DoorQueue queue, HotKeys hot, BrowserGuard browsers, ProblemWriter problems,
    ILogger<FrontDoor> logger, ILocalSiloDetails? silo = null)
{
    /// <summary>The client went away: nobody reads this status, it only shows in access logs.</summary>
    private const int ClientClosedRequest = 499;

    private readonly string? _node = silo is null ? null : Uri.EscapeDataString(silo.Name);

    /// <remarks><paramref name="isLimited"/>: false for health and metrics, which must answer under any load.</remarks>
    public async Task RunAsync(HttpContext context, RequestDelegate next, bool isLimited)
    {
        if (isLimited && !admission.TryEnter())
        {
            await problems.WriteAsync(context, ProblemKind.Overloaded, "As many requests are under way as may be. Nothing was asked or written: try again later.");
            return;
        }
        try
        {
            TraceParent.Send();
            if (BrowserGuard.IsBrowser(context.Request.Headers) && await browsers.FindRefusalAsync(context) is { } refusal)
            {
                ApiMeter.Denials.Add(1, "forbidden");
                await problems.WriteAsync(context, ProblemKind.BrowserForbidden, refusal);
                return;
            }
            await next(context);
            if (context.Response.StatusCode >= 400 && !context.Response.HasStarted)
                await ExplainBareStatusAsync(context);
        }
        catch (Exception exception)
        {
            await ExplainAsync(context, exception);
        }
        finally
        {
            if (isLimited)
                admission.Leave();
            NameSpan(context);
        }
    }

    /// <summary>Runs a route's handler through the <see cref="AccessGate"/>, and answers denials and bad input.</summary>
    public async Task AdmitAsync(HttpContext context, AccessNeed need, RequestDelegate handler)
    {
        // With a malformed name only a key for all buckets passes. The handler then says what is wrong.
        var bucket = RawPath.Of(context).TryGetBucket(out var name, out _) ? name : "";
        var request = new ClientRequest(KeyOf(context), context.Connection.RemoteIpAddress, new(need, bucket));
        try
        {
            if (await gate.RunAsync(request, HandleAsync, context.RequestAborted) is { } denial) await DenyAsync(context, denial);
        }
        catch (BadInputException bad)
        {
            await problems.WriteAsync(context, bad.Kind, bad.Message);
        }

        Task HandleAsync(GateResult admitted)
        {
            if (admitted.Budget is { } budget) context.Features.Set(budget);
            if (_node is not null) context.Response.Headers[HeaderNames.Node] = _node;
            if (hot.IsCounting && RawPath.Of(context) is { Route: RawRoute.Object or RawRoute.Touch } path
                && path.TryGetKey(out var key, out _))
                hot.Note(key);
            return queue.RunAsync(context, request.Needed, admitted.Key, handler);
        }
    }

    /// <summary>The access key that a request brings, or null.</summary>
    public static string? KeyOf(HttpContext context)
    {
        const string scheme = "Bearer ";
        return context.Request.Headers.Authorization is [{ } header] && header.StartsWith(scheme, StringComparison.OrdinalIgnoreCase)
            ? header[scheme.Length..].Trim()
            : null;
    }

    private Task DenyAsync(HttpContext context, Denial denial)
    {
        switch (denial.Kind)
        {
            case DenialKind.NoKey:
                ApiMeter.Denials.Add(1, "unauthorized");
                context.Response.Headers.WWWAuthenticate = "Bearer";
                return problems.WriteAsync(context, ProblemKind.Unauthorized, $"{denial.Detail} Send it as 'Authorization: Bearer KEY'.");
            case DenialKind.NoRight:
                ApiMeter.Denials.Add(1, "forbidden");
                return problems.WriteAsync(context, ProblemKind.Forbidden, denial.Detail);
            case DenialKind.Protected:
                ApiMeter.Denials.Add(1, "forbidden");
                return problems.WriteAsync(context, ProblemKind.Protected, denial.Detail);
            case DenialKind.RateLimited:
                ApiMeter.Denials.Add(1, "too_many_requests");
                context.Response.Headers.RetryAfter = Math.Ceiling(denial.RetryAfter.TotalSeconds).ToString(CultureInfo.InvariantCulture);
                return problems.WriteAsync(context, ProblemKind.TooManyRequests, denial.Detail);
            default:
                return problems.RefuseForNowAsync(context, denial.Detail);
        }
    }

    /// <summary>Tells the request's span by its route: the path has the key in it.</summary>
    private static void NameSpan(HttpContext context)
    {
        if (Activity.Current is not { IsAllDataRequested: true, Source.Name: "Microsoft.AspNetCore" } span)
            return;
        var (method, status) = (context.Request.Method, context.Response.StatusCode);
        span.SetTag("http.request.method", method);
        span.SetTag("http.response.status_code", status);
        if (status >= 500)
            span.SetStatus(ActivityStatusCode.Error);
        if ((context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText is not { } route)
            return;
        span.SetTag("http.route", route);
        span.DisplayName = $"{method} {route}";
    }

    /// <summary>Gives a body to a status that routing set without one.</summary>
    private Task ExplainBareStatusAsync(HttpContext context)
    {
        var response = context.Response;
        if (response.ContentLength is not null || response.ContentType is not null)
            return Task.CompletedTask;
        return response.StatusCode switch
        {
            404 => problems.WriteAsync(context, ProblemKind.NotFound, "No resource has this path; docs/reference/http-api.md lists them."),
            405 => problems.RefuseMethodAsync(context, response.Headers.Allow.ToString()),
            415 => problems.WriteAsync(context, ProblemKind.UnsupportedMediaType, "The media type of the body is not supported here."),
            _ => Task.CompletedTask,
        };
    }

    private Task ExplainAsync(HttpContext context, Exception exception)
    {
        if (context.RequestAborted.IsCancellationRequested || exception is ConnectionResetException)
        {
            logger.ClientGone(ProblemWriter.TraceIdOf(context));
            if (!context.Response.HasStarted)
                context.Response.StatusCode = ClientClosedRequest;
            return Task.CompletedTask;
        }
        if (context.Response.HasStarted)
        {
            // The status is out: only a broken connection can still tell the client that the body is not whole.
            logger.FailedAfterStart(exception, ProblemWriter.TraceIdOf(context));
            context.Abort();
            return Task.CompletedTask;
        }

        context.Response.Clear();
        switch (exception)
        {
            case BadHttpRequestException bad:
                return problems.WriteAsync(context, KindOf(bad), bad.Message);
            case AccessRefusedException refused:
                return DenyAsync(context, Denial.Of(refused));
            case TypeLoadException:
                return problems.RefuseForNowAsync(context, "The node runs an earlier release, which lacks this. Upgrade all nodes first.");
            case ClusterUnavailableException or OrleansException or TimeoutException or OperationCanceledException:
                logger.ClusterUnavailable(exception, ProblemWriter.TraceIdOf(context));
                return problems.WriteAsync(context, ProblemKind.ClusterUnavailable,
                    "The call to the cluster failed before it was answered; a write may have been made nevertheless. Try again.");
            default:
                logger.Failed(exception, ProblemWriter.TraceIdOf(context));
                return problems.WriteAsync(context, ProblemKind.Internal,
                    "The server failed to handle the request; its log has the reason under the trace id, or under that of a request that failed alike shortly before.");
        }
    }

    private static ProblemKind KindOf(BadHttpRequestException exception) => exception.StatusCode switch
    {
        StatusCodes.Status408RequestTimeout => ProblemKind.RequestTimeout,
        StatusCodes.Status413PayloadTooLarge => ProblemKind.ValueTooLarge,
        _ => ProblemKind.InvalidArgument,
    };
}

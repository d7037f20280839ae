using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Access;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Changes;

/// <summary>Serves a bucket's change feed: a page, a long poll, or server-sent events.</summary>
internal sealed class ChangesEndpoint(
    ChangeReader reader, FrontDoorAdmission admission, ProblemWriter problems, IHostApplicationLifetime lifetime, TimeProvider time,
    ILogger<FrontDoor> logger)
{
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Timers may fire this much early. Such a rest of a wait is not worth another call.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(20);

    /// <summary>How long a stream outlasts failures: longer than the cluster takes to go on without a node.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    public async Task GetAsync(HttpContext context)
    {
        var (bucket, request) = (RawPath.Of(context).GetBucket(), ChangesQuery.Read(context.Request));
        context.Response.Headers.Vary = "Accept";
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, lifetime.ApplicationStopping);
        var writer = new ChangeWriter(context, request.WithValues, time, end.Token);
        if (!admission.TryBeginWatch())
        {
            await problems.WriteAsync(context, ProblemKind.Overloaded, "This front door has as many watchers as it may. Try again later.");
            return;
        }
        try
        {
            if (!Negotiation.Prefers(context.Request.Headers.Accept, ChangeWriter.EventStream))
                await PollAsync(context, bucket, request, writer, end.Token);
            else if (await BeginStreamAsync(context, bucket, request, writer, end.Token) is { } cursor)
                await StreamAsync(context, bucket, request with { Since = cursor }, writer, end.Token);
        }
        catch (OperationCanceledException) when (lifetime.ApplicationStopping.IsCancellationRequested)
        {
            if (!context.Response.HasStarted)
                await problems.WriteAsync(context, ProblemKind.ClusterUnavailable, "This front door is stopping. Ask another one.");
        }
        finally
        {
            admission.EndWatch();
            await end.CancelAsync();
        }
    }

    private async Task PollAsync(HttpContext context, string bucket, ChangesRequest request, ChangeWriter writer, CancellationToken end)
    {
        var (started, wait) = (time.GetTimestamp(), request.Wait);
        // "Now" becomes a cursor before any wait. After a failover it would mean a later moment.
        if (request.Since == ChangesRequest.Now) request = request with { Wait = TimeSpan.Zero };
        while (true)
        {
            using var held = await reader.ReadAsync(context, bucket, request, end);
            var (page, left) = (held.Page, wait - time.GetElapsedTime(started));
            if (page is not { Error: null, Changes.IsEmpty: true } || left < Tick)
            {
                await (page.Error is { } error ? problems.WriteAsync(context, error) : writer.WriteDocumentAsync(page));
                return;
            }
            request = request with { Since = page.Next, Wait = left };
        }
    }

    /// <summary>Sends the first page at once, so that a refusal still has its status. Returns the cursor if the stream goes on.</summary>
    private async Task<string?> BeginStreamAsync(
        HttpContext context, string bucket, ChangesRequest request, ChangeWriter writer, CancellationToken end)
    {
        // The first event needs a cursor too. A client that began anew after it would never hear that its key was deleted meanwhile.
        if (request.Since is null) request = request with { Limit = 1 };
        using var held = await reader.ReadAsync(context, bucket, request with { Wait = TimeSpan.Zero }, end);
        if (held.Page.Error is { } error)
        {
            await problems.WriteAsync(context, error);
            return null;
        }
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        context.Response.Headers["X-Accel-Buffering"] = "no";
        if (!writer.Begin(ChangeWriter.EventStream)) return null;
        await writer.WriteEventsAsync(held.Page, request.Since);
        return held.Page.Next;
    }

    private async Task StreamAsync(HttpContext context, string bucket, ChangesRequest request, ChangeWriter writer, CancellationToken end)
    {
        request = request with { Wait = request.Wait == TimeSpan.Zero ? Heartbeat : request.Wait < Pause ? Pause : request.Wait };
        long? failingSince = null;
        while (true)
        {
            if (await SendPageAsync() is not var (kind, detail))
            {
                failingSince = null;
                continue;
            }
            if (kind.Status < StatusCodes.Status500InternalServerError
                || time.GetElapsedTime(failingSince ??= time.GetTimestamp()) >= Patience)
            {
                await writer.WriteErrorEventAsync(kind, detail);
                return;
            }
            await Task.Delay(Pause, time, end);
        }

        async Task<(ProblemKind, string)?> SendPageAsync()
        {
            try
            {
                // Without a wait, a separate front door tries another gateway.
                var sent = failingSince is null ? request : request with { Wait = TimeSpan.Zero };
                using var held = await reader.ReadAsync(context, bucket, sent, end);
                if (held.Page.Error is { } error) return (ProblemKind.Of(error.Code), error.Detail);
                await writer.WriteEventsAsync(held.Page, request.Since);
                request = request with { Since = held.Page.Next };
                return null;
            }
            catch (AccessRefusedException refused)
            {
                return (refused.IsKnown ? ProblemKind.Forbidden : ProblemKind.Unauthorized, refused.Message);
            }
            catch (Exception exception)
                when (exception is ClusterUnavailableException or OrleansException or TimeoutException or OperationCanceledException)
            {
                end.ThrowIfCancellationRequested();
                logger.ClusterUnavailable(exception, ProblemWriter.TraceIdOf(context));
                return (ProblemKind.ClusterUnavailable, "The cluster does not answer. Reconnect with the id of the last event.");
            }
        }
    }
}

using OrleansKv.Access;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Traffic;

namespace OrleansKv.Client.Api.Access;

/// <summary>
/// Takes requests for data through the node's <see cref="AdmissionControl"/>. A front door without a node has none: it tells the nodes who
/// its clients are, and their requests wait there.
/// </summary>
internal sealed class DoorQueue(FrontDoorAdmission door, ProblemWriter problems, AdmissionControl? control = null)
{
    /// <summary>Runs a request that has passed the gate. Work on data waits for its turn before its body is read.</summary>
    public Task RunAsync(HttpContext context, Permission needed, AccessKey? key, RequestDelegate handler)
    {
        var who = Requester.Of(key, context.Connection.RemoteIpAddress);
        if (control is not null
            && needed.Need is AccessNeed.Read or AccessNeed.Write or AccessNeed.Delete or AccessNeed.List or AccessNeed.ReadAndWrite)
        {
            // A longer body is refused unread.
            var bytes = context.Request.ContentLength is <= BulkLimits.MaxBytes and { } length ? length : 0;
            return RunAsync(context, control.Arrive(who, needed.Buckets[0]!, bytes), handler, null);
        }

        if (who.Address is { } address) RequestContext.Set(Requester.ContextName, address);
        if (control is not null) context.Features.Set(new Sender(who, key));
        return handler(context);
    }

    /// <summary>For a request that names its bucket only in its body.</summary>
    public Task RunAsync(HttpContext context, (string Operation, ObjectKey Key) about, GrowingRoom body, int keys, RequestDelegate handler)
    {
        if (context.Features.Get<Sender>() is not { } sender) return handler(context);
        // The node refuses it later. Until then it must not seem to load another's bucket.
        var bucket = sender.Key?.Allows(AccessNeed.Bucket, about.Key.Bucket) == false ? FlowTable.Others : about.Key.Bucket;
        var (bytes, ticket) = (body.Bytes, control!.Arrive(sender.Who, bucket, body.Bytes, keys));
        if (ticket.IsAdmitted) return RunAsync(context, ticket, handler, about);
        // The queue has its own bound of bytes. Those that wait must leave the door's room to the others.
        body.Force(0);
        return RunAsync(context, ticket, Admitted, about);

        Task Admitted(HttpContext admitted)
        {
            body.Force(bytes);
            return handler(admitted);
        }
    }

    /// <summary>Null where requests do not wait here.</summary>
    public static Ticket? TicketOf(HttpContext context) => context.Features.Get<Ticket>();

    /// <summary>What is left of a client's time-out after the request's wait.</summary>
    public static TimeSpan? LeftOf(HttpContext context, TimeSpan? timeout) =>
        timeout is not null && TicketOf(context) is { } ticket ? ticket.LeftOf(timeout) : timeout;

    private static (string Operation, ObjectKey? Key) Describe(HttpContext context) => RawPath.Of(context) switch
    {
        { Route: RawRoute.Keys } => (HttpMethods.IsPost(context.Request.Method) ? "bulk" : "list", null),
        { Route: RawRoute.Usage } => ("usage", null),
        var path => (context.Request.Method, path.TryGetKey(out var key, out _) ? key : (ObjectKey?)null),
    };

    private async Task RunAsync(HttpContext context, Ticket ticket, RequestDelegate handler, (string, ObjectKey?)? about)
    {
        try
        {
            if (!ticket.IsAdmitted)
            {
                var timeout = ObjectQuery.TimeoutOf(context.Request.QueryString.Value) ?? control!.Bounds.RequestTimeout;
                if (!await control!.WaitAsync(ticket, timeout, door.IsCrowded, context.RequestAborted))
                {
                    context.RequestAborted.ThrowIfCancellationRequested();
                    await problems.WriteAsync(context, AdmissionControl.Refusal);
                    return;
                }
            }

            context.Features.Set(ticket);
            await handler(context);
            if (!HttpMethods.IsHead(context.Request.Method)) ticket.Charge(context.Response.ContentLength ?? 0);
        }
        finally
        {
            if (ticket.End() && (about ?? Describe(context)) is var (operation, key)) ticket.RecordSlow(operation, key);
        }
    }

    private sealed record Sender(Requester Who, AccessKey? Key);
}

using OrleansKv.Access;
using OrleansKv.Admission.Gate;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Queue;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Replicas;

namespace OrleansKv.Client.Api.Access;

/// <summary>
/// Takes requests for data through the node's <see cref="AdmissionControl"/>. A front door without a node has none: it tells the nodes who
/// its clients are, and their requests wait there.
/// </summary>
internal sealed class DoorQueue(FrontDoorAdmission door, ProblemWriter problems, RecentOverload overload, AdmissionControl? control = null)
{
    /// <summary>
    /// Runs a request that has passed the gate. Work on data waits for its turn first. A request with a body does that in its handler,
    /// once the body is here: a turn that waits for a client would be lost to all others.
    /// </summary>
    public Task RunAsync(HttpContext context, Permission needed, AccessKey? key, RequestDelegate handler)
    {
        if (control is not null && needed.Need is AccessNeed.Read or AccessNeed.Delete or AccessNeed.List or AccessNeed.ReadAndWrite)
            return RunAsync(context, control.Arrive(Requester.Of(key, context.Connection.RemoteIpAddress), needed.Buckets[0]!), handler);
        if (control is not null && key is not null) context.Features.Set(key);
        if ((control is null || needed.Need != AccessNeed.Write) && Requester.Of(key, context.Connection.RemoteIpAddress).Address is { } at)
            RequestContext.Set(Requester.ContextName, at);
        return control is null ? handler(context) : RunAsync(context, null, handler);
    }

    /// <summary>
    /// Waits for the turn of a request whose body has arrived, and takes room for the body. Null if the request was refused and answered.
    /// </summary>
    public ValueTask<FrontDoorAdmission.Room?> TakeTurnAsync(HttpContext context, string bucket, long bytes, int keys = 1) =>
        TakeTurnAsync(context, control?.Arrive(WhoOf(context), bucket, bytes, keys), bytes);

    /// <summary>The same for a request that names its bucket only in its body.</summary>
    public ValueTask<FrontDoorAdmission.Room?> TakeTurnAsync(HttpContext context, string operation, ObjectKey key, long bytes, int keys)
    {
        context.Features.Set(new Subject(operation, key));
        // The node refuses it later. Until then it must not seem to load another's bucket.
        var isForbidden = context.Features.Get<AccessKey>()?.Allows(AccessNeed.Bucket, key.Bucket) == false;
        return TakeTurnAsync(context, isForbidden ? FlowTable.Others : key.Bucket, bytes, keys);
    }

    /// <summary>Null where requests do not wait here.</summary>
    public static Ticket? TicketOf(HttpContext context) => context.Features.Get<Ticket>();

    /// <summary>What is left of a client's time-out after the request's wait.</summary>
    public static TimeSpan? LeftOf(HttpContext context, TimeSpan? timeout) =>
        timeout is not null && TicketOf(context) is { } ticket ? ticket.LeftOf(timeout) : timeout;

    private static Requester WhoOf(HttpContext context) =>
        Requester.Of(context.Features.Get<AccessKey>(), context.Connection.RemoteIpAddress);

    private static (string Operation, ObjectKey? Key) Describe(HttpContext context) => RawPath.Of(context) switch
    {
        _ when context.Features.Get<Subject>() is { } subject => (subject.Operation, subject.Key),
        { Route: RawRoute.Keys } => (HttpMethods.IsPost(context.Request.Method) ? "bulk" : "list", null),
        { Route: RawRoute.Usage } => ("usage", null),
        var path => (context.Request.Method, path.TryGetKey(out var key, out _) ? key : (ObjectKey?)null),
    };

    /// <summary>The queue has its own bound of bytes. Those that wait there leave the door's room to the others.</summary>
    private async ValueTask<FrontDoorAdmission.Room?> TakeTurnAsync(HttpContext context, Ticket? ticket, long bytes)
    {
        if (ticket is not null && !await WaitAsync(context, ticket)) return null;
        if (door.Reserve(bytes) is { } room) return room;
        await problems.WriteAsync(context, ProblemKind.Overloaded, FrontDoorAdmission.NoRoomDetail);
        return null;
    }

    private async Task RunAsync(HttpContext context, Ticket? ticket, RequestDelegate handler)
    {
        try
        {
            if (ticket is not null && !await WaitAsync(context, ticket)) return;
            await handler(context);
            if (!HttpMethods.IsHead(context.Request.Method)) TicketOf(context)?.Charge(context.Response.ContentLength ?? 0);
        }
        finally
        {
            if (TicketOf(context) is { } taken && taken.End() && Describe(context) is var (operation, key))
                taken.RecordSlow(operation, key);
        }
    }

    /// <summary>False if the request was refused and answered.</summary>
    private async ValueTask<bool> WaitAsync(HttpContext context, Ticket ticket)
    {
        if (!ticket.IsAdmitted)
        {
            var timeout = ObjectQuery.TimeoutOf(context.Request.QueryString.Value) ?? control!.Bounds.RequestTimeout;
            if (!await control!.WaitAsync(ticket, timeout, door.IsCrowded, context.RequestAborted))
            {
                context.RequestAborted.ThrowIfCancellationRequested();
                overload.NoteRefusal(AdmissionControl.LimitName);
                await problems.WriteAsync(context, AdmissionControl.Refusal);
                return false;
            }
        }

        context.Features.Set(ticket);
        return true;
    }

    private sealed record Subject(string Operation, ObjectKey Key);
}

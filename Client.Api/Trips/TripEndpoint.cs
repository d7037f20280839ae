using System.Diagnostics;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Trips;

namespace OrleansKv.Client.Api.Trips;

/// <summary>
/// Runs the calls of a trip side by side. Each passes the <see cref="FrontDoor"/> and its own endpoint as if it had come alone, so no rule
/// of access, admission or meaning is repeated here. Only our own programs have this route: in another application, the calls would
/// bypass its middleware.
/// </summary>
internal sealed class TripEndpoint(FrontDoor door, BodyReader bodies, ClientLimits limits, EndpointDataSource routes, ActivitySource spans)
{
    /// <summary>What the web server calls the span of a request.</summary>
    private const string SpanName = "Microsoft.AspNetCore.Hosting.HttpRequestIn";

    /// <summary>Found at the first request, when all are mapped.</summary>
    private RawEndpoints Endpoints => field ??= new(routes.Endpoints);

    public async Task PostAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        if (!string.Equals(request.ContentType, TripFormat.MediaType, StringComparison.OrdinalIgnoreCase))
            throw new BadInputException($"The body must have Content-Type: {TripFormat.MediaType}.", ProblemKind.UnsupportedMediaType);
        RequestHeaders.CheckDocument(request.Headers, "a trip");
        if (request.Headers.ContainsKey(HeaderNames.IdempotencyKey))
            throw new BadInputException("Idempotency-Key is not supported for a trip. Give each call its own.");
        var body = await bodies.ReadAsync(context, "trip", TripFormat.MaxBytes);
        BodyDigests.Check(request.Headers, body);
        var requests = TripReader.Read(body, Endpoints);

        // The gate has counted the trip, so that keys cannot be guessed for free. From here on, the calls count in its place.
        if (requests.Count > 0 && context.Features.Get<ClientBudget>() is { } budget) limits.GiveBack(budget);
        // Each call brings its own trace, and gets its own pass from the gate.
        RequestContext.Clear();
        Activity.Current = null;

        (response.ContentType, response.Headers.CacheControl) = (TripFormat.MediaType, "no-store");
        // nginx would hold back the fast answers until the slowest has come.
        response.Headers["X-Accel-Buffering"] = "no";
        using var answers = new TripAnswers(requests.Count);
        var sender = new TripSender(context);
        await Task.WhenAll([.. requests.Select((each, number) => RunAsync(number, each, sender, answers)), answers.SendAsync(context)]);
    }

    private async Task RunAsync(int number, TripRequest request, TripSender sender, TripAnswers answers)
    {
        using var call = new TripCall(number, request, sender, answers);
        using var span = StartSpan(request.Head.Headers);
        try
        {
            await door.RunAsync(call.Context, HandleAsync, isLimited: true);
            call.Start();
        }
        catch (OperationCanceledException) when (call.RequestAborted.IsCancellationRequested)
        {
            // It was ended while its refusal waited for room. Its answer is marked as broken, and the others go on.
        }

        // A head that cannot be sent fails here, where the door still explains it.
        async Task HandleAsync(HttpContext context)
        {
            await request.Endpoint.RequestDelegate!(context);
            call.Start();
        }
    }

    /// <summary>As the web server does: a span if somebody listens, and else one that only hands the client's trace on.</summary>
    private Activity? StartSpan(IHeaderDictionary headers)
    {
        var (id, state) = ((string?)headers.TraceParent, (string?)headers.TraceState);
        var hasParent = ActivityContext.TryParse(id, state, isRemote: true, out var parent);
        return spans.StartActivity(SpanName, ActivityKind.Server, parent)
            ?? (hasParent ? new Activity(SpanName) { TraceStateString = state }.SetParentId(id!).Start() : null);
    }
}

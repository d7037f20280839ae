using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.Routing.Patterns;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.Routing;

/// <summary>
/// Routes the API inside another application. Our routes give way to that application's routes with the same path. Data routes are chosen
/// by the raw target during routing, so middleware, authorization and filters see the endpoint that will run.
/// </summary>
internal sealed class EmbeddedRouting(IServiceProvider services, ProblemWriter problems) : MatcherPolicy, IEndpointSelectorPolicy
{
    private static readonly string[] DataRoots = ["/v1/buckets", "/v1/cluster/locate"];

    private readonly ConditionalWeakTable<Endpoint, Known> _known = [];

    /// <summary>After the framework's policies for methods and hosts.</summary>
    public override int Order => 0;

    /// <summary>Maps the catch-all routes that lead to the data routes. They run only if no data route has the request's method.</summary>
    public void MapDataRoots(IEndpointRouteBuilder routes)
    {
        foreach (var root in DataRoots)
            routes.MapOpen(root + "/{**kvPath}", RefuseMethodAsync).WithMetadata(new DataRoot(root.AsSpan().Count('/') + 1));
    }

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => endpoints.Any(IsOurs);

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var index = 0; index < candidates.Count; index++)
        {
            if (!candidates.IsValidCandidate(index) || candidates[index].Endpoint is not RouteEndpoint endpoint || !IsOurs(endpoint))
                continue;
            if (KnownOf(endpoint).IsTaken)
                candidates.SetValidity(index, false);
            else if (endpoint.Metadata.GetMetadata<DataRoot>() is { } root)
                ChooseDataRoute(httpContext, candidates, index, endpoint.RoutePattern.PathSegments.Count - root.Segments);
        }
        return Task.CompletedTask;
    }

    private void ChooseDataRoute(HttpContext context, CandidateSet candidates, int index, int prefixSegments)
    {
        var routed = "/" + context.Request.Path.Value!.Split('/', prefixSegments + 2)[^1];
        var target = EmbeddedTarget.Find(context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget, routed);
        var path = RawPath.Parse(target.Path);
        if (path.Route == RawRoute.None)
        {
            candidates.SetValidity(index, false);
            return;
        }
        context.Features.Set(target);
        if (KnownOf(candidates[index].Endpoint).Data.Find(path.Route, context.Request.Method) is not { } endpoint)
            return;
        var values = new RouteValueDictionary(candidates[index].Values);
        if (path.TryGetBucket(out var bucket, out _) && bucket.Length > 0)
            values["bucket"] = bucket;
        if (path.TryGetKey(out var key, out _))
            values["key"] = key.Key;
        candidates.ReplaceEndpoint(index, endpoint, values);
    }

    private Task RefuseMethodAsync(HttpContext context) =>
        problems.RefuseMethodAsync(context, KnownOf(context.GetEndpoint()!).Data.Allowed(RawPath.Of(context).Route));

    private Known KnownOf(Endpoint endpoint) => _known.GetOrAdd(endpoint, Inspect, services);

    private static Known Inspect(Endpoint ours, IServiceProvider services)
    {
        var all = services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>().ToArray();
        var mapping = ours.Metadata.GetMetadata<ApiRoute>();
        return new Known(
            all.Any(other => !IsOurs(other) && Takes(other.RoutePattern.PathSegments, ((RouteEndpoint)ours).RoutePattern.PathSegments)),
            new RawEndpoints(all.Where(other => other.Metadata.GetMetadata<ApiRoute>() == mapping)));
    }

    private static bool IsOurs(Endpoint endpoint) => endpoint.Metadata.GetMetadata<ApiRoute>() is not null;

    /// <summary>True for the same path, and for routes such as <c>/health/{check}</c> and <c>/openapi/{documentName}.json</c>.</summary>
    private static bool Takes(IReadOnlyList<RoutePatternPathSegment> theirs, IReadOnlyList<RoutePatternPathSegment> ours) =>
        theirs.Count == ours.Count && Enumerable.Range(0, ours.Count).All(index =>
            IsCatchAll(ours[index]) ? IsCatchAll(theirs[index])
            : string.Equals(LiteralOf(theirs[index]), LiteralOf(ours[index]), StringComparison.OrdinalIgnoreCase)
                || (LiteralOf(theirs[index]) is null && index > 0 && LiteralOf(ours[index - 1]) is "health" or "openapi"));

    private static bool IsCatchAll(RoutePatternPathSegment segment) => segment.Parts is [RoutePatternParameterPart { IsCatchAll: true }];

    private static string? LiteralOf(RoutePatternPathSegment segment) =>
        segment.Parts is [RoutePatternLiteralPart literal] ? literal.Content : null;

    /// <summary>Marks a catch-all route, with the number of its segments after the application's prefix.</summary>
    private sealed record DataRoot(int Segments);

    /// <summary>Whether the application has the path of an endpoint, and the data routes that were mapped together with it.</summary>
    private sealed record Known(bool IsTaken, RawEndpoints Data);
}

/// <summary>A request feature: the path of a data request in another application, still encoded and without its prefix.</summary>
/// <param name="Path">The path from <c>/v1</c> on.</param>
internal sealed record EmbeddedTarget(string Path)
{
    /// <summary>Bounds the work for a target that repeats <c>/v1/</c> many times.</summary>
    private const int MaxAttempts = 8;

    /// <summary>Finds the end of the raw target that means the routed path, which is the one that the application has checked.</summary>
    /// <param name="rawTarget">The request target as it was sent.</param>
    /// <param name="routed">The decoded path that routing matched, from <c>/v1</c> on.</param>
    public static EmbeddedTarget Find(string rawTarget, string routed)
    {
        var raw = rawTarget.Split('?', 2)[0];
        var start = -1;
        for (var attempt = 0; attempt < MaxAttempts && (start = raw.IndexOf("/v1/", start + 1, StringComparison.Ordinal)) >= 0; attempt++)
        {
            var path = Normalize(raw[start..]);
            // In a target in absolute form the server decodes %2F too.
            if (path == routed || (raw[0] != '/' && path?.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase) == routed))
                return new(raw[start..]);
        }

        // The application has rewritten the path, or the server keeps no raw target. Servers decode everything but %2F.
        return new(string.Join('/', routed.Split('/').Select(
            static segment => Uri.EscapeDataString(segment.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase)))));
    }

    /// <summary>Decodes a path and removes its dot segments, as the server does. Null if the server refuses such a path.</summary>
    private static string? Normalize(string raw)
    {
        if (raw.Contains("%00", StringComparison.Ordinal))
            return null;
        var path = PathString.FromUriComponent(raw).Value!;
        if (!path.Contains("/.", StringComparison.Ordinal))
            return path;
        var segments = path.Split('/');
        var kept = new List<string>();
        foreach (var segment in segments)
        {
            if (segment is not ("." or ".."))
                kept.Add(segment);
            else if (segment == ".." && kept.Count > 1)
                kept.RemoveAt(kept.Count - 1);
        }
        return string.Join('/', kept) + (segments[^1] is "." or ".." ? "/" : "");
    }
}

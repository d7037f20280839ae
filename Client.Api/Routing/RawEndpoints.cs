using OrleansKv.Client.Api.Hosting.Connections;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.Routing;

/// <summary>The endpoints that are chosen by the raw request target, found once among the mapped ones.</summary>
internal sealed class RawEndpoints
{
    private readonly Dictionary<string, Endpoint>[] _byMethod =
        Array.ConvertAll(Enum.GetValues<RawRoute>(), static _ => new Dictionary<string, Endpoint>(StringComparer.Ordinal));

    public RawEndpoints(IEnumerable<Endpoint> endpoints)
    {
        foreach (var endpoint in endpoints)
        {
            if (endpoint.Metadata.GetMetadata<RawRouteMetadata>() is not { } raw)
                continue;
            foreach (var method in endpoint.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods)
                _byMethod[(int)raw.Route][method] = endpoint;
        }
    }

    /// <summary>False when no endpoint of the route is mapped.</summary>
    public bool Has(RawRoute route) => _byMethod[(int)route].Count > 0;

    /// <summary>The endpoint of a route for a method, or null.</summary>
    public Endpoint? Find(RawRoute route, string method) => _byMethod[(int)route].GetValueOrDefault(method);

    /// <summary>What <c>Allow</c> says for a route.</summary>
    public string Allowed(RawRoute route) => string.Join(", ", _byMethod[(int)route].Keys.Order(StringComparer.Ordinal));
}

/// <summary>The routes whose names of buckets and keys are read from the request target as it was sent.</summary>
internal enum RawRoute
{
    None,

    /// <summary><c>/v1/buckets/{bucket}/keys/{key}</c>.</summary>
    Object,

    /// <summary><c>/v1/buckets/{bucket}/keys/{key}/touch</c>.</summary>
    Touch,

    /// <summary><c>/v1/buckets/{bucket}</c>.</summary>
    Bucket,

    /// <summary><c>/v1/buckets</c>.</summary>
    Buckets,

    /// <summary><c>/v1/buckets/{bucket}/keys</c>.</summary>
    Keys,

    /// <summary><c>/v1/cluster/locate/{bucket}/{key}</c>.</summary>
    Locate,

    /// <summary><c>/v1/buckets/{bucket}/deletions</c>.</summary>
    Deletions,

    /// <summary><c>/v1/buckets/{bucket}/usage</c>.</summary>
    Usage,

    /// <summary><c>/v1/buckets/{bucket}/changes</c>.</summary>
    Changes,

    /// <summary><c>/v1/buckets/{bucket}/partitions/{partition}</c>.</summary>
    Partition,

    /// <summary><c>/v1/buckets/{bucket}/partitions/{partition}/batch</c>.</summary>
    PartitionBatch,
}

/// <summary>Marks an endpoint that is chosen by the raw request target, see <see cref="RawEndpoints"/>.</summary>
internal sealed record RawRouteMetadata(RawRoute Route);

/// <summary>
/// For programs whose web server serves only the store. Every request passes the <see cref="FrontDoor"/>, and data requests skip routing.
/// Other applications use <see cref="EmbeddedRouting"/>.
/// </summary>
internal sealed class ServerStartupFilter(FrontDoor door, ProblemWriter problems) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        // The pipeline is built after the endpoints are mapped.
        app.Use(static rest => context => RequestHeads.RunAsync(context, rest));
        app.Use(rest => Around(rest, new RawEndpoints(app.ApplicationServices.GetRequiredService<EndpointDataSource>().Endpoints)));
        next(app);
    };

    private RequestDelegate Around(RequestDelegate rest, RawEndpoints endpoints) => context =>
    {
        var route = RawPath.Of(context).Route;
        if (!endpoints.Has(route))
            return door.RunAsync(context, rest, context.Request.Path.StartsWithSegments("/v1", StringComparison.OrdinalIgnoreCase));
        if (endpoints.Find(route, context.Request.Method) is not { } endpoint)
            return door.RunAsync(context, Refusal(endpoints.Allowed(route)), isLimited: true);
        context.SetEndpoint(endpoint);
        return door.RunAsync(context, rest, isLimited: true);
    };

    private RequestDelegate Refusal(string allowed) => context => problems.RefuseMethodAsync(context, allowed);
}

using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.Routing;

/// <summary>
/// For programs whose web server serves only the store. Every request passes the <see cref="FrontDoor"/>, and data requests skip routing.
/// Other applications use <see cref="EmbeddedRouting"/>.
/// </summary>
internal sealed class ServerStartupFilter(FrontDoor door, ProblemWriter problems) : IStartupFilter
{
    /// <inheritdoc/>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        // The pipeline is built after the endpoints are mapped.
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

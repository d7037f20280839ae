using OrleansKv.Access;
using OrleansKv.Client.Api.Hosting;
using OrleansKv.Client.Api.Objects;

namespace OrleansKv.Client.Api.Routing;

/// <summary>What a caller must have for a route. Every route of the API is mapped with it.</summary>
internal sealed record RouteNeed(AccessNeed Need);

/// <summary>Marks our routes. Routes that were mapped together share an instance.</summary>
internal sealed class ApiRoute;

/// <summary>Maps routes with what callers must have.</summary>
internal static class RouteNeeds
{
    /// <summary>Maps a route. Its handler runs only for callers that have what is needed.</summary>
    public static IEndpointConventionBuilder MapFor(
        this IEndpointRouteBuilder routes, AccessNeed need, string pattern, string[] methods, RequestDelegate handler)
    {
        var door = routes.ServiceProvider.GetRequiredService<FrontDoor>();
        RequestDelegate run = need == AccessNeed.Nothing ? handler : context => door.AdmitAsync(context, need, handler);
        if (routes.ServiceProvider.GetService<EmbeddedRouting>() is not null)
            run = Embed(routes.ServiceProvider, run, pattern.StartsWith("/v1/", StringComparison.Ordinal));
        return routes.MapMethods(pattern, methods, run).WithMetadata(new RouteNeed(need));
    }

    /// <summary>Maps a route for all methods and callers. Its handler must not touch the cluster.</summary>
    public static IEndpointConventionBuilder MapOpen(this IEndpointRouteBuilder routes, string pattern, RequestDelegate handler) =>
        routes.Map(pattern, handler).WithMetadata(new RouteNeed(AccessNeed.Nothing));

    /// <summary>Does for one route of another application what our own programs do for the whole server.</summary>
    private static RequestDelegate Embed(IServiceProvider services, RequestDelegate handler, bool isLimited)
    {
        var door = services.GetRequiredService<FrontDoor>();
        var maxBytes = KvKestrelLimits.BodyLimitOf(services.GetRequiredService<ApiOptions>());
        return context =>
        {
            BodyReader.SetServerLimit(context, maxBytes);
            return door.RunAsync(context, handler, isLimited);
        };
    }

    /// <summary>Finds a route that somebody has mapped in another way, and that would be open.</summary>
    /// <exception cref="InvalidOperationException">There is one; the message names it.</exception>
    public static void Check(IEnumerable<Endpoint> endpoints)
    {
        var open = endpoints.FirstOrDefault(static endpoint =>
            endpoint.Metadata.GetMetadata<ApiRoute>() is not null && endpoint.Metadata.GetMetadata<RouteNeed>() is null);
        if (open is not null)
        {
            throw new InvalidOperationException(
                $"The route {open.DisplayName} does not say what callers need: map it with {nameof(MapFor)}.");
        }
    }
}

/// <summary>Stops the start if a route of the API is open by mistake.</summary>
internal sealed class RouteCheckStartupFilter : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        next(app);
        RouteNeeds.Check(app.ApplicationServices.GetRequiredService<EndpointDataSource>().Endpoints);
    };
}

/// <summary>Builds links that keep the application's prefix.</summary>
internal static class Links
{
    /// <summary>The path of a resource directly below the requested one.</summary>
    public static string Below(HttpRequest request, string name) =>
        $"{request.PathBase.Add(request.Path).ToUriComponent().TrimEnd('/')}/{name}";
}

namespace OrleansKv.Client.Api.Access;

/// <summary>Stops the start if a route of the API is open by mistake.</summary>
internal sealed class RouteCheckStartupFilter : IStartupFilter
{
    /// <inheritdoc/>
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        next(app);
        RouteNeeds.Check(app.ApplicationServices.GetRequiredService<EndpointDataSource>().Endpoints);
    };
}

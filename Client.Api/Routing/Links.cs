namespace OrleansKv.Client.Api.Routing;

/// <summary>Builds links that keep the application's prefix.</summary>
internal static class Links
{
    /// <summary>The path of a resource directly below the requested one.</summary>
    public static string Below(HttpRequest request, string name) =>
        $"{request.PathBase.Add(request.Path).ToUriComponent().TrimEnd('/')}/{name}";
}

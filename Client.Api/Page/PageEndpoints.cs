using System.Collections.Immutable;
using System.Reflection;
using System.Security.Cryptography;
using Microsoft.Net.Http.Headers;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Routing;

namespace OrleansKv.Client.Api.Page;

/// <summary>Serves the live page. Its files hold no data and need no rights: what it shows it asks the API for.</summary>
internal static class PageEndpoints
{
    private const string Start = "index.html";

    private static readonly string[] Methods = [HttpMethods.Get, HttpMethods.Head];

    /// <summary>
    /// Nothing from elsewhere, no script or style within the markup, no frame around it, and no text that becomes markup: keys and values
    /// are those of strangers.
    /// </summary>
    private const string ContentPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
        + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    /// <summary>Maps the page to <c>/</c>, and what it consists of to <c>/page</c>.</summary>
    public static void Map(IEndpointRouteBuilder routes)
    {
        var files = PageFile.ReadAll();
        var start = files.Single(static file => file.Name == Start);
        // Of any method: to programs, which do not prefer a page, the path has no resource.
        routes.Map("/", context => IsPreferred(context.Request) ? WriteStartAsync(context, start) : RefuseAsync(context));
        foreach (var file in files.Remove(start))
            routes.MapMethods($"/page/{file.Name}", Methods, context => WriteAsync(context, file));
    }

    private static bool IsPreferred(HttpRequest request) =>
        Methods.Contains(request.Method) && Negotiation.Prefers(request.Headers.Accept, "text/html");

    /// <summary>The page's links are relative, so below a prefix its address must end with a slash.</summary>
    private static Task WriteStartAsync(HttpContext context, PageFile start) => context.Request.Path.Value is [.., '/']
        ? WriteAsync(context, start)
        : TypedResults.Redirect(Links.Below(context.Request, "") + context.Request.QueryString.Value).ExecuteAsync(context);

    private static Task WriteAsync(HttpContext context, PageFile file)
    {
        var headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        // With no-referrer a browser may send "Origin: null", which counts as another site.
        headers["Referrer-Policy"] = "same-origin";
        headers.CacheControl = "no-cache";
        headers.Vary = "Accept";
        return TypedResults.Bytes(file.Bytes, file.ContentType, entityTag: file.EntityTag).ExecuteAsync(context);
    }

    /// <summary>The front door, or the application, gives the status its body.</summary>
    private static Task RefuseAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    }
}

/// <summary>A file of the live page, which this assembly carries.</summary>
internal sealed record PageFile(string Name, string ContentType, byte[] Bytes)
{
    /// <summary>What its resource's name begins with.</summary>
    private const string Prefix = "page/";

    /// <summary>Names what is in it, so that browsers fetch it again only when it has changed.</summary>
    public EntityTagHeaderValue EntityTag { get; } = new($"\"{Convert.ToHexStringLower(SHA256.HashData(Bytes))[..16]}\"");

    public static ImmutableArray<PageFile> ReadAll()
    {
        var assembly = typeof(PageFile).Assembly;
        var names = assembly.GetManifestResourceNames().Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal));
        return [.. names.Select(name => Read(assembly, name))];
    }

    private static PageFile Read(Assembly assembly, string resource)
    {
        using var stream = assembly.GetManifestResourceStream(resource)!;
        var bytes = new byte[stream.Length];
        stream.ReadExactly(bytes);
        return new PageFile(resource[Prefix.Length..], TypeOf(resource), bytes);
    }

    private static string TypeOf(string name) => Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".svg" => "image/svg+xml",
        var other => throw new InvalidOperationException($"The page has a file of the unknown type '{other}'."),
    };
}

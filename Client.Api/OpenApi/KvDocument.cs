using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.OpenApi;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>
/// Describes every endpoint of the front door. The endpoints read the request themselves, so nothing can be inferred from
/// their signatures. The document is separate from any that the application has.
/// </summary>
internal sealed class KvDocument(ApiOptions options)
{
    /// <summary>Where the document is served.</summary>
    public const string Path = "/openapi/v1.json";

    /// <summary>GET. The server's address in the document includes the application's prefix.</summary>
    public async Task GetAsync(HttpContext context)
    {
        var request = context.Request;
        var prefix = new PathString(request.Path.Value!.TrimEnd('/')[..^Path.Length]);
        var document = Describe(UriHelper.BuildAbsolute(request.Scheme, request.Host, request.PathBase, prefix).TrimEnd('/'));
        var json = await document.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1, context.RequestAborted);
        await TypedResults.Text(json, "application/json;charset=utf-8").ExecuteAsync(context);
    }

    private OpenApiDocument Describe(string server)
    {
        var info = new OpenApiInfo
        {
            Title = "OrleansKv",
            Version = "v1",
            Description = "A Dynamo-style key-value store. Every error is application/problem+json with a stable code. "
                + "Every GET route also answers HEAD. "
                + "Where access keys are in force, requests need one as a bearer token, and may be answered 401 or 403; where clients are limited, 429.",
        };
        var document = new OpenApiDocument
        {
            Info = info,
            Servers = [new OpenApiServer { Url = server }],
            Components = new OpenApiComponents { Schemas = new Dictionary<string, IOpenApiSchema>() },
        };
        foreach (var (name, schema) in DocumentSchemas.All(document))
            document.Components.Schemas[name] = schema;

        document.Components.SecuritySchemes = new Dictionary<string, IOpenApiSecurityScheme>
        {
            ["accessKey"] = new OpenApiSecurityScheme { Type = SecuritySchemeType.Http, Scheme = "bearer", Description = "An access key." },
        };

        var operations = new OperationBuilder(document);
        foreach (var (path, item) in ObjectPaths.All(operations, options).Concat(ResourcePaths.All(operations, options)).Concat(ListPaths.All(operations)).Concat(RepairPaths.All(operations)).Concat(PlanPaths.All(operations, options))
            .Concat(AccessPaths.All(operations, options)))
            document.Paths[path] = item;
        return document;
    }
}

using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.OpenApi;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Trips;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>
/// Describes every endpoint of the front door. The endpoints read the request themselves, so nothing can be inferred from
/// their signatures. The document is separate from any that the application has.
/// </summary>
internal sealed class KvDocument(ApiOptions options, TripEndpoint? trips = null)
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
            .Concat(TransactionPaths.All(operations)).Concat(trips is null ? [] : TripPaths.All(operations))
            .Concat(BackupPaths.All(operations))
            .Concat(ImportPaths.All(operations)).Concat(TrafficPaths.All(operations))
            .Concat(AccessPaths.All(operations, options)).Concat(ReplicationPaths.All(operations)))
            document.Paths[path] = item;
        return document;
    }
}

/// <summary>Makes the parts that operations have in common.</summary>
internal sealed class OperationBuilder(OpenApiDocument document)
{
    /// <summary>The problems that every request to the cluster can have.</summary>
    public static readonly ProblemKind[] Always =
        [ProblemKind.InvalidArgument, ProblemKind.Internal, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable];

    /// <summary>An operation with the problems that it may answer; those of one status share a response.</summary>
    public OpenApiOperation Operation(
        string id,
        string summary,
        IEnumerable<IOpenApiParameter> parameters,
        IEnumerable<(int Status, OpenApiResponse Response)> successes,
        params ProblemKind[] problems)
    {
        var operation = new OpenApiOperation
        {
            OperationId = id,
            Summary = summary,
            Parameters = [.. parameters],
            Responses = [],
        };
        foreach (var (status, response) in successes)
            operation.Responses[$"{status}"] = response;
        foreach (var group in problems.GroupBy(kind => kind.Status).OrderBy(group => group.Key))
            operation.Responses[$"{group.Key}"] = Problem([.. group]);
        return operation;
    }

    public static OpenApiPathItem Path(params (HttpMethod Method, OpenApiOperation Operation)[] operations) =>
        new() { Operations = operations.ToDictionary() };

    /// <summary>A part of the path.</summary>
    public static OpenApiParameter InPath(string name, string description, int maxLength) => new()
    {
        Name = name,
        In = ParameterLocation.Path,
        Required = true,
        Description = description,
        Schema = new OpenApiSchema { Type = JsonSchemaType.String, MinLength = 1, MaxLength = maxLength },
    };

    /// <summary>An optional query parameter.</summary>
    public static OpenApiParameter InQuery(string name, IOpenApiSchema schema) =>
        new() { Name = name, In = ParameterLocation.Query, Description = schema.Description, Schema = schema };

    /// <summary>An optional request header.</summary>
    public static OpenApiParameter InHeader(string name, string description) => new()
    {
        Name = name,
        In = ParameterLocation.Header,
        Description = description,
        Schema = DocumentSchemas.Text(description),
    };

    /// <summary>An answer without a body.</summary>
    public static OpenApiResponse Bare(string description, params (string Name, string Description)[] headers) => new()
    {
        Description = description,
        Headers = headers.ToDictionary(header => header.Name, IOpenApiHeader (header) => Header(header.Description)),
    };

    /// <summary>An answer with a JSON document of a named schema.</summary>
    public OpenApiResponse Json(string description, string schema) =>
        new OpenApiResponse { Description = description }.With("application/json", MediaType(schema));

    /// <summary>A request body with a JSON document.</summary>
    public OpenApiRequestBody JsonBody(string schema, int maxBytes) => new OpenApiRequestBody
    {
        Required = true,
        Description = $"At most {maxBytes} bytes.",
    }.With("application/json", MediaType(schema));

    /// <summary>A media type of a named schema.</summary>
    public OpenApiMediaType MediaType(string schema) => new() { Schema = DocumentSchemas.Reference(schema, document) };

    /// <summary>Bytes of any media type.</summary>
    public static OpenApiMediaType AnyBytes() => new() { Schema = new OpenApiSchema { Type = JsonSchemaType.String, Format = "binary" } };

    private OpenApiResponse Problem(ProblemKind[] kinds)
    {
        var response = new OpenApiResponse
        {
            Description = string.Join("; or ", kinds.Select(kind => $"{kind.Title} ({kind.Code})")) + ".",
        }.With(ProblemWriter.MediaType, MediaType("Problem"));
        if (kinds[0].Status == StatusCodes.Status503ServiceUnavailable)
            response.Headers = new Dictionary<string, IOpenApiHeader> { ["Retry-After"] = Header("Seconds to wait before another try.") };
        if (kinds.Contains(ProblemKind.KeyNotFound))
            response.Headers = new Dictionary<string, IOpenApiHeader> { [HeaderNames.Context] = Header("Of the tombstone, where there is one.") };
        return response;
    }

    private static OpenApiHeader Header(string description) => new() { Description = description, Schema = new OpenApiSchema { Type = JsonSchemaType.String } };
}

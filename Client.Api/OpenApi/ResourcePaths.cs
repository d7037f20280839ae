using Microsoft.OpenApi;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Listing;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of buckets, the cluster, health, metrics and the document itself.</summary>
internal static class ResourcePaths
{
    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations, ApiOptions options) =>
    [
        ("/v1/buckets/{bucket}/changes", ChangePaths.Item(operations)),
        ("/v1/buckets/{bucket}/deletions", DeletionPaths.Item(operations, options)),
        .. PartitionPaths.All(operations, options),
        ("/v1/buckets/{bucket}", BucketPaths.Item(operations, options)),
        ("/v1/cluster", Get(operations, "getCluster", "The cluster as the answering node sees it.", "Cluster")),
        ("/v1/cluster/nodes", Get(operations, "getNodes", "The nodes, and what each of them says.", "Nodes")),
        ("/v1/cluster/ring", Get(operations, "getRing", "The ring: members, balance and preference lists.", "Ring")),
        ("/v1/cluster/locate/{bucket}/{key}", OperationBuilder.Path((HttpMethod.Get, operations.Operation(
            "locateKey",
            "A key's preference list and what each home replica holds.",
            ObjectPaths.Key(),
            [(200, operations.Json("Where the key lives.", "Location"))],
            ProblemKind.InvalidArgument, ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.Internal, ProblemKind.ClusterUnavailable, ProblemKind.DeadlineExceeded)))),
        (DrainEndpoints.Path, OperationBuilder.Path(
            (HttpMethod.Post, Drain(operations, "drainNode", "Has a node leave its roles to the others, also after a restart.")),
            (HttpMethod.Delete, Drain(operations, "undrainNode", "Undoes a node's drain.")))),
        ("/health/startup", Health(operations, "getStartup", "Passes from the cluster's first answer on.", ProblemKind.Internal, ProblemKind.ClusterUnavailable)),
        ("/health/ready", Health(operations, "getReadiness", "Passes while the cluster answers.", ProblemKind.Internal, ProblemKind.ClusterUnavailable)),
        ("/health/writable", Health(
            operations, "getWritable", "Passes while ready and in reach of a write quorum, unless the node is sick or drained.",
            ProblemKind.Internal, ProblemKind.ClusterUnavailable)),
        ("/health/majority", Health(
            operations, "getMajority", "Passes while ready and in reach of most votes, unless the node is sick or drained.",
            ProblemKind.Internal, ProblemKind.ClusterUnavailable)),
        ("/health/complete", Health(
            operations, "getComplete", "Passes while ready, unless the node is being refilled or has not finished joining.",
            ProblemKind.Internal, ProblemKind.ClusterUnavailable)),
        ("/health/live", Health(operations, "getLiveness", "Passes while the process answers.")),
        ("/metrics", Plain(
            "getMetrics", "The process's metrics.", "Prometheus' text exposition format, version 0.0.4.", "text/plain",
            JsonSchemaType.String)),
        ("/openapi/v1.json", Plain("getDocument", "This document.", "This document.", "application/json", JsonSchemaType.Object)),
    ];

    private static OpenApiPathItem Get(OperationBuilder operations, string id, string summary, string schema) =>
        OperationBuilder.Path((HttpMethod.Get, operations.Operation(
            id, summary, [], [(200, operations.Json(summary, schema))], ProblemKind.InvalidArgument, ProblemKind.Internal, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable)));

    private static OpenApiOperation Drain(OperationBuilder operations, string id, string summary) => operations.Operation(
        id, summary, [OperationBuilder.InPath("name", "The node's name.", maxLength: 255)],
        [(200, operations.Json("The node has stored it, and all nodes that are up go by it.", "Drain"))],
        [.. OperationBuilder.Always, ProblemKind.NodeNotFound, ProblemKind.DrainRefused]);

    private static OpenApiPathItem Health(OperationBuilder operations, string id, string summary, params ProblemKind[] problems) =>
        OperationBuilder.Path((HttpMethod.Get, operations.Operation(id, summary, [], [(200, operations.Json(summary, "Health"))], problems)));

    private static OpenApiPathItem Plain(string id, string summary, string answer, string mediaType, JsonSchemaType type)
    {
        var content = new OpenApiMediaType { Schema = new OpenApiSchema { Type = type } };
        var responses = new OpenApiResponses { ["200"] = new OpenApiResponse { Description = answer }.With(mediaType, content) };
        return OperationBuilder.Path((HttpMethod.Get, new OpenApiOperation { OperationId = id, Summary = summary, Responses = responses }));
    }
}

/// <summary>Describes the routes that list buckets and keys.</summary>
internal static class ListPaths
{
    private static readonly ProblemKind[] Problems =
        [ProblemKind.InvalidArgument, ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.Internal, ProblemKind.ClusterUnavailable, ProblemKind.DeadlineExceeded];

    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations) =>
    [
        ("/v1/buckets", OperationBuilder.Path((HttpMethod.Get, operations.Operation(
            "listBuckets", "A page of the buckets that hold keys or were given properties.",
            [After(), Limit(), OperationBuilder.InQuery("usage", DocumentSchemas.Truth("Whether to add each bucket's keys and bytes."))],
            [(200, operations.Json("The page.", "Buckets"))], Problems)))),
        ("/v1/buckets/{bucket}/usage", OperationBuilder.Path((HttpMethod.Get, operations.Operation(
            "getBucketUsage", "A bucket's keys and bytes, without a scan.", [ObjectPaths.Bucket()],
            [(200, operations.Json("What it holds.", "BucketUsage"))], [.. OperationBuilder.Always, ProblemKind.QuorumNotMet])))),
        ("/v1/buckets/{bucket}/keys", OperationBuilder.Path(
            (HttpMethod.Get, ListKeys(operations)), (HttpMethod.Post, BulkPaths.Post(operations)))),
    ];

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas(OpenApiDocument document)
    {
        var page = DocumentSchemas.Object(
            ("buckets", DocumentSchemas.Array(DocumentSchemas.Text("A bucket."))),
            ("next", DocumentSchemas.Nullable(DocumentSchemas.Text("What after takes for the next page; null after the last one."))),
            ("usage", DocumentSchemas.Array(DocumentSchemas.Reference("BucketUsage", document))));
        page.Required!.Remove("usage");
        var usage = DocumentSchemas.Object(
            ("bucket", DocumentSchemas.Text("The bucket.")),
            ("keys", DocumentSchemas.Whole("Keys that have a value, each counted once. Expired ones count until they are reaped.")),
            ("bytes", DocumentSchemas.Whole("The size of one copy of their records: names, values and metadata.")),
            ("quota", DocumentSchemas.Nullable(DocumentSchemas.Whole("The bytes from which writes are refused; null for no limit."))),
            ("partial", DocumentSchemas.Truth("True if no replica could count some key ranges. The bucket may then hold more.")));
        return [("Buckets", page), ("BucketUsage", usage)];
    }

    private static OpenApiOperation ListKeys(OperationBuilder operations)
    {
        var page = operations.Json("A page of keys; or all keys, as a line of JSON each.", "Keys");
        page.With(KeyStream.MediaType, new OpenApiMediaType { Schema = new OpenApiSchema { Type = JsonSchemaType.String } });
        return operations.Operation(
            "listKeys",
            "The keys of a bucket that have a value.",
            [
                ObjectPaths.Bucket(),
                OperationBuilder.InQuery("prefix", DocumentSchemas.Text("What the keys begin with.")),
                .. PartitionPaths.ListParameters(),
                After(),
                Limit(),
                OperationBuilder.InQuery("values", DocumentSchemas.Choice(
                    $"Whether each line has the values as well, or the operations that make them; both need Accept: {KeyStream.MediaType}."
                    + " Without it, page adds the values to a page.",
                    "true", "false", "operations", "page")),
                OperationBuilder.InHeader("Accept", $"{KeyStream.MediaType} to get all keys as a stream; after and limit have no place there."),
            ],
            [(200, page)],
            Problems);
    }

    private static OpenApiParameter After() => OperationBuilder.InQuery("after", DocumentSchemas.Text("The next of the page before."));

    public static OpenApiParameter Limit() => OperationBuilder.InQuery("limit", new OpenApiSchema
    {
        Type = JsonSchemaType.Integer,
        Minimum = "1",
        Maximum = $"{ListLimits.MaxPage}",
        Description = $"The most names of the page; {ListLimits.DefaultPage} when left out.",
    });
}

using Microsoft.OpenApi;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the bulk write.</summary>
internal static class BulkPaths
{
    public static OpenApiOperation Post(OperationBuilder operations)
    {
        var post = operations.Operation(
            "putObjects",
            "Writes many keys, in any order. Each put succeeds or fails by itself.",
            [
                ObjectPaths.Bucket(),
                .. ObjectPaths.WriteQuery(),
                OperationBuilder.InHeader("Prefer", "return=minimal leaves out contexts, entity tags and revisions."),
            ],
            [(200, operations.Json("A result for each put, in their order.", "PutResults"))],
            [
                .. OperationBuilder.Always, ProblemKind.RequestTimeout, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType,
                ProblemKind.QuorumNotMet, ProblemKind.DeadlineExceeded,
            ]);
        post.RequestBody = operations.JsonBody("Puts", BulkLimits.MaxBytes);
        return post;
    }

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas(OpenApiSchema problem)
    {
        var put = Object(
            ("key", Text("1 to 1,024 bytes of UTF-8.")),
            ("value", Text("The value in base64.", "byte")),
            ("contentType", Text("The value's media type.")),
            ("ifAbsent", Truth("Write only if the key has no value.")),
            ("ttl", Ttl("How long the value lives; the bucket's ttl when left out; none: for ever.", "^(none|[0-9]{1,9}(ms|s|m|h|d))$")),
            ("context", Text("The context of the read whose versions this write replaces.")),
            ("idempotencyKey", Text("1 to 64 characters. A repeat with the same one counts once, and another put with it is refused.")));
        put.Required!.IntersectWith(["key", "value"]);
        put.AdditionalPropertiesAllowed = false;
        var puts = Array(put);
        puts.MaxItems = BulkLimits.MaxPuts;

        var result = Object(
            ("status", Whole("What a single PUT would answer: 204 if the value was written.")),
            ("context", Text("The context for the next write.")),
            ("eTag", Text("The entity tag, without quotes.")),
            ("revision", Whole("The key's revision, in a linearizable bucket.")));
        result.Required!.IntersectWith(["status"]);
        foreach (var (name, schema) in problem.Properties!)
            if (name is "code" or "detail" or "outcome" or "needed" or "got" or "replicas") result.Properties![name] = schema;
        return [("Puts", Object(("puts", puts))), ("PutResults", Object(("results", Array(result))))];
    }
}

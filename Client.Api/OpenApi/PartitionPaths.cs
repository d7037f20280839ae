using Microsoft.OpenApi;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Partitions;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Partitions;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes appends, trims and the pages of a partition.</summary>
internal static class PartitionPaths
{
    private static readonly ProblemKind[] OfTrim =
        [.. OperationBuilder.Always, ProblemKind.ReadOnly, ProblemKind.QuorumNotMet, ProblemKind.DeadlineExceeded];

    private static readonly ProblemKind[] OfAppend =
        [.. OfTrim, ProblemKind.RequestTimeout, ProblemKind.PreconditionFailed, ProblemKind.ValueTooLarge, ProblemKind.StoreFull];

    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations, ApiOptions options)
    {
        var append = operations.Operation(
            "append", "Stores the body under the partition's next number. The bucket must be linearizable.", AppendParameters(),
            [(201, operations.Json("The entry's key and number.", "Appended"))], OfAppend);
        append.RequestBody = new OpenApiRequestBody { Description = "The value." }.With("*/*", OperationBuilder.AnyBytes());
        var batch = operations.Operation(
            "appendBatch", "Stores several values under the partition's next numbers, all or none.", AppendParameters(),
            [(201, operations.Json("The key and number of each value.", "AppendedBatch"))],
            [.. OfAppend, ProblemKind.UnsupportedMediaType]);
        batch.RequestBody = operations.JsonBody("AppendBatch", PartitionEndpoints.MaxBatchBytes(options));
        var trim = operations.Operation(
            "trim", "Deletes the partition's keys below one, or all of them.",
            [.. Parameters(), OperationBuilder.InQuery("to", Text("The first key that stays, with its partition. Left out: none does."))],
            [
                (202, operations.Json("The bucket is not linearizable. The keys read as deleted.", "Deletion")),
                (204, OperationBuilder.Bare("The keys are deleted.")),
            ],
            OfTrim);
        return
        [
            (PartitionEndpoints.Path, OperationBuilder.Path((HttpMethod.Post, append), (HttpMethod.Delete, trim))),
            (PartitionEndpoints.BatchPath, OperationBuilder.Path((HttpMethod.Post, batch))),
        ];
    }

    /// <summary>What a listing takes if its prefix lies within one partition.</summary>
    public static OpenApiParameter[] ListParameters() =>
    [
        OperationBuilder.InQuery("from", Text("Within one partition: the lowest key.")),
        OperationBuilder.InQuery("to", Text("Within one partition: only keys below this one are listed.")),
        OperationBuilder.InQuery("reverse", Truth("Within one partition: whether the highest key comes first.")),
        OperationBuilder.InQuery("wait", Text("Within one linearizable partition: how long an empty page waits for a key, up to 60s.")),
    ];

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas(OpenApiDocument document)
    {
        var value = Object(("value", Text("The value in base64.", "byte")), ("contentType", Text("Its media type.")));
        value.Required!.Remove("contentType");
        var values = Array(value);
        (values.MinItems, values.MaxItems) = (1, AppendLimits.MaxValues);
        return
        [
            ("Appended", Object(("key", Text("The partition, the separator, and the number in 20 digits.")), ("number", Whole("From 1.")))),
            ("AppendBatch", Object(("values", values))),
            ("AppendedBatch", Object(("entries", Array(Reference("Appended", document))))),
        ];
    }

    private static IOpenApiParameter[] Parameters() =>
    [
        ObjectPaths.Bucket(),
        OperationBuilder.InPath("partition", "The partition, without the separator.", PartitionNames.MaxPartitionBytes),
        ObjectPaths.Timeout(),
        OperationBuilder.InHeader(HeaderNames.IdempotencyKey, "A repeat with the same 1 to 64 characters gets the first answer."),
    ];

    private static IOpenApiParameter[] AppendParameters() =>
    [
        .. Parameters(),
        OperationBuilder.InQuery("expect", Whole("The number that the partition must have given last, or 0.")),
        OperationBuilder.InQuery("ttl", Ttl("How long the entries live.", "^(none|[0-9]{1,9}(ms|s|m|h|d))$")),
    ];
}

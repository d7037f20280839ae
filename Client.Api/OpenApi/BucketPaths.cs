using Microsoft.OpenApi;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the route of a bucket's properties.</summary>
internal static class BucketPaths
{
    private static readonly ProblemKind[] Problems =
        [ProblemKind.QuorumNotMet, .. OperationBuilder.Always, ProblemKind.PreconditionFailed, ProblemKind.DeadlineExceeded];

    public static OpenApiPathItem Item(OperationBuilder operations, ApiOptions options)
    {
        var get = operations.Operation(
            "getBucket", "A bucket's properties; the cluster's defaults for a bucket that has none of its own.",
            [ObjectPaths.Bucket(), IfMatch()], [(200, Answer(operations))], Problems);
        var put = Change(operations, "putBucket", "Replaces a bucket's properties; a field that is left out takes the cluster's default.");
        put.RequestBody = operations.JsonBody("BucketChange", options.MaxDocumentBytes);
        var patch = Change(operations, "patchBucket", "Changes the given properties atomically; null resets one. All others stay.");
        patch.RequestBody = operations.JsonBody("BucketPatch", options.MaxDocumentBytes)
            .With(JsonBody.MergePatch, operations.MediaType("BucketPatch"));
        return OperationBuilder.Path((HttpMethod.Get, get), (HttpMethod.Put, put), (HttpMethod.Patch, patch));
    }

    private static OpenApiOperation Change(OperationBuilder operations, string id, string summary) => operations.Operation(
        id,
        summary,
        [
            ObjectPaths.Bucket(), IfMatch(),
            OperationBuilder.InQuery("dead", DocumentSchemas.Text(
                "Nodes that are known to be dead, with commas between. A change of n, type or consistency goes on without them.")),
            OperationBuilder.InQuery("discard", DocumentSchemas.Choice(
                "Confirms a change to lww in a bucket that has siblings: each key keeps only its latest value.", "siblings")),
        ],
        [(200, Answer(operations))],
        [
            .. Problems, ProblemKind.RequestTimeout, ProblemKind.BucketInUse, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType,
            ProblemKind.StoreFull,
        ]);

    private static OpenApiParameter IfMatch() => OperationBuilder.InHeader("If-Match", "The bucket must have one of these entity tags.");

    private static OpenApiResponse Answer(OperationBuilder operations) => OperationBuilder
        .Bare("The properties in force.", ("ETag", "Their entity tag, for If-Match."))
        .With("application/json", operations.MediaType("Bucket"));
}

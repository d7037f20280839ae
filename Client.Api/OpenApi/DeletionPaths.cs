using Microsoft.OpenApi;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes deletions of many keys.</summary>
internal static class DeletionPaths
{
    public static OpenApiPathItem Item(OperationBuilder operations, ApiOptions options)
    {
        var list = operations.Operation(
            "listDeletions", "The bucket's unfinished and recent deletions, the oldest first.", [ObjectPaths.Bucket()],
            [(200, operations.Json("The deletions.", "Deletions"))], [.. OperationBuilder.Always]);
        var start = operations.Operation(
            "startDeletion", "Deletes a prefix, empties the bucket, or drops it.", [ObjectPaths.Bucket()],
            [(202, operations.Json("The keys read as deleted. The nodes remove them in the background.", "Deletion"))],
            [
                .. OperationBuilder.Always, ProblemKind.RequestTimeout, ProblemKind.ValueTooLarge, ProblemKind.ReadOnly,
                ProblemKind.UnsupportedMediaType, ProblemKind.QuorumNotMet, ProblemKind.DeadlineExceeded,
            ]);
        start.RequestBody = operations.JsonBody("NewDeletion", options.MaxDocumentBytes);
        return OperationBuilder.Path((HttpMethod.Get, list), (HttpMethod.Post, start));
    }

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas(OpenApiDocument document)
    {
        var scope = Choice("The keys with a prefix, all keys, or all keys and the bucket's properties.", "prefix", "keys", "bucket");
        var request = Object(("scope", scope), ("prefix", Text("For the scope prefix only: 1 to 1,024 bytes of UTF-8.")));
        request.Required!.Remove("prefix");
        request.AdditionalPropertiesAllowed = false;
        var deletion = Object(
            ("id", Text("Identifies the deletion.")),
            ("scope", scope),
            ("prefix", Nullable(Text("What the keys begin with."))),
            ("to", Text("For a trim of a partition: the first key that stays.")),
            ("cutoff", Text("What was written up to this time is deleted.", "date-time")),
            ("state", Choice("waiting: only nodes that do not answer have yet to remove their copies.", "running", "waiting", "done")),
            ("percent", Whole("How far the nodes that answer are.")),
            ("pendingNodes", Array(Text("A node that has yet to remove its copies."))));
        deletion.Required!.Remove("to");
        var list = Object(("deletions", Array(Reference("Deletion", document))));
        return [("NewDeletion", request), ("Deletion", deletion), ("Deletions", list)];
    }
}

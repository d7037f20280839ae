using Microsoft.OpenApi;
using OrleansKv.Client.Api.Changes;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the change feed.</summary>
internal static class ChangePaths
{
    public static OpenApiPathItem Item(OperationBuilder operations)
    {
        var page = operations.Json("A page of changes, or an endless stream with an event for each.", "Changes");
        page.With(ChangeWriter.EventStream, new OpenApiMediaType { Schema = new OpenApiSchema { Type = JsonSchemaType.String } });
        return OperationBuilder.Path((HttpMethod.Get, operations.Operation(
            "readChanges", "The latest state of each changed key, at least once and in no order.",
            [
                ObjectPaths.Bucket(),
                OperationBuilder.InQuery("since", Text("A cursor, or now. Without it, the feed begins with all keys that exist.")),
                OperationBuilder.InQuery("prefix", Text("What the keys begin with.")),
                ListPaths.Limit(),
                OperationBuilder.InQuery("wait", Text("How long to wait for a change, up to 60 seconds: 5, 5s or 500ms.")),
                OperationBuilder.InQuery("values", Truth("Whether the changes carry values.")),
                OperationBuilder.InHeader("Accept", $"{ChangeWriter.EventStream} for server-sent events."),
                OperationBuilder.InHeader(ChangesQuery.LastEventId, "A cursor that replaces since."),
            ],
            [(200, page)],
            [
                .. OperationBuilder.Always, ProblemKind.ChangesOff, ProblemKind.CursorExpired, ProblemKind.QuorumNotMet,
                ProblemKind.DeadlineExceeded,
            ])));
    }

    public static OpenApiSchema Page()
    {
        var change = Entry();
        change.Properties!["deleted"] = Truth("True if the key has no value now.");
        change.Required!.Add("deleted");
        return Object(
            ("changes", Array(change)),
            ("next", Text("The cursor after this page.")),
            ("more", Truth("Whether further changes are known already.")));
    }
}

using Microsoft.OpenApi;
using OrleansKv.Backup;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of <c>kv backup</c>.</summary>
internal static class BackupPaths
{
    private static readonly ProblemKind[] Failures = [.. Always, ProblemKind.QuorumNotMet];

    private static readonly ProblemKind[] FailuresWithBody =
        [.. Failures, ProblemKind.RequestTimeout, ProblemKind.UnsupportedMediaType, ProblemKind.ValueTooLarge];

    private static OpenApiParameter Identity => Needed("cluster", DocumentSchemas.Text("The cluster's identity."));

    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations) =>
    [
        ("/v1/cluster/backup", Path((HttpMethod.Get, operations.Operation(
            "describeBackup", "The metadata with which `kv backup` begins.", [],
            [(200, Bare("The metadata.").With("application/json", new OpenApiMediaType { Schema = Source() }))], Failures)))),
        ("/v1/cluster/backup/records", Path((HttpMethod.Get, operations.Operation(
            "readBackupPage",
            "A page of a key range, with one merged copy of each key.",
            [
                Identity,
                Needed("catalog", DocumentSchemas.Whole("The catalog's version when the backup began.")),
                Needed("range", DocumentSchemas.Whole("The key range.")),
                Needed("from", DocumentSchemas.Text("0, or `next` of the page before: an unsigned number of 64 bits.")),
                InQuery("bucket", DocumentSchemas.Text("The only bucket to read; all when left out.")),
                InHeader(BackupCursor.PassHeader, "A new UUID for each walk through the ranges. It spares nodes without keys of a range."),
            ],
            [(200, Bare("A line of JSON, and the records.").With(RestoreEndpoint.MediaType, AnyBytes()))],
            Failures)))),
        ("/v1/cluster/backup/changed", Path((HttpMethod.Post, WithBody(operations.Operation(
            "readChangedKeys", "A page of named keys, as they are now or at a cut.", [],
            [(200, Bare("A line of JSON, and the records.").With(RestoreEndpoint.MediaType, AnyBytes()))], FailuresWithBody))))),
        ("/v1/cluster/backup/history", Path((HttpMethod.Post, WithBody(operations.Operation(
            "followChanges", "A step of a backup that follows the changes: it keeps the history, reads it, makes a cut or ends one.", [],
            [(200, Bare("What the step found.").With("application/json", OfTheTool()))], FailuresWithBody))))),
        ("/v1/cluster/backup/complete", Path((HttpMethod.Post, operations.Operation(
            "completeBackup", "Records a complete backup, for the metric of its age.",
            [Identity, Needed("began", DocumentSchemas.Whole("When it began, in Unix milliseconds."))],
            [(204, Bare("The catalog has this backup, or a later one."))], Failures)))),
    ];

    private static OpenApiMediaType OfTheTool() =>
        new() { Schema = new OpenApiSchema { Type = JsonSchemaType.Object, Description = "Only `kv backup` writes and reads it." } };

    private static OpenApiOperation WithBody(OpenApiOperation operation)
    {
        var body = new OpenApiRequestBody { Required = true, Description = $"At most {BackupEndpoints.MaxBodyBytes} bytes." };
        operation.RequestBody = body.With("application/json", OfTheTool());
        return operation;
    }

    private static OpenApiParameter Needed(string name, IOpenApiSchema schema)
    {
        var parameter = InQuery(name, schema);
        parameter.Required = true;
        return parameter;
    }

    private static OpenApiSchema Source() => Object(
        ("name", Text("The cluster's name.")),
        ("now", Text("The cluster's time.")),
        ("keyRanges", Whole("The number of key ranges.")),
        ("catalog", Object(
            ("cluster", Text("The cluster's identity.")),
            ("after", Whole("0, which marks a snapshot.")),
            ("version", Whole("The catalog's version.")),
            ("changes", Text("Its entries in their stored form, without the links.")))),
        ("defaults", Text("The default bucket properties, in their stored form.")),
        ("gaps", Array(Text("Why the catalog may be out of date."))));
}

using Microsoft.OpenApi;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Replication;
using OrleansKv.Replication;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of replication between clusters.</summary>
internal static class ReplicationPaths
{
    private const string Links = "/v1/replication/links";

    private static readonly ProblemKind[] OfBody =
        [ProblemKind.LinkRefused, ProblemKind.RequestTimeout, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType];

    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations)
    {
        var add = Manage("addLink", "Starts sending buckets to another cluster.", [], [ProblemKind.QuorumNotMet, .. OfBody]);
        var update = Named("updateLink", "Changes the given fields of a link, and keeps its progress.", OfBody);
        add.RequestBody = operations.JsonBody("NewLink", ReplicationEndpoints.MaxLinkBytes);
        update.RequestBody = operations.JsonBody("LinkChange", ReplicationEndpoints.MaxLinkBytes);
        return
        [
            (Links, Path((HttpMethod.Get, Manage("getLinks", "The links, and the read-only copies.", [], [])), (HttpMethod.Post, add))),
            (Links + "/{name}", Path((HttpMethod.Put, update), (HttpMethod.Delete, Named("removeLink", "Removes a link. Data stays.")))),
            (Links + "/{name}/pause", Path((HttpMethod.Post, Named("pauseLink", "Stops sending, and keeps the link's progress.")))),
            (Links + "/{name}/resume", Path((HttpMethod.Post, Named("resumeLink", "Goes on after a pause.", ProblemKind.LinkRefused)))),
            (Links + "/{name}/verify", Path((HttpMethod.Post, Verify(operations)))),
            ("/v1/replication/copies/{name}/promote", Path(
                (HttpMethod.Post, Named("promoteCopy", "Makes the read-only bucket of this name writable, or all of this link.")))),
            ("/v1/replication/batches", Path((HttpMethod.Post, Receive(operations)))),
        ];

        OpenApiOperation Named(string id, string summary, params ProblemKind[] problems) => Manage(
            id, summary, [InPath("name", "The name.", maxLength: 64)], [ProblemKind.QuorumNotMet, ProblemKind.LinkNotFound, .. problems]);

        OpenApiOperation Manage(string id, string summary, IOpenApiParameter[] parameters, ProblemKind[] problems) => operations.Operation(
            id, summary, parameters, [(200, operations.Json("Replication as it is now.", "Replication"))], [.. Always, .. problems]);
    }

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas() =>
    [
        ("NewLink", Link(isNew: true)),
        ("LinkChange", Link(isNew: false)),
        ("Replication", Object(
            ("now", Text("The latest of the nodes' clocks.", "date-time")),
            ("links", Array(Object(("name", Text("Its name.")), ("to", Array(Text("A URL."))), ("buckets", Array(LinkedBucket()))))),
            ("readOnly", Array(Object(("bucket", Text("A read-only copy.")), ("link", Text("The source's link that writes it."))))),
            ("warnings", Array(Text("A problem that did not stop the request."))))),
        ("VerifyRequest", VerifyRequest()),
        ("VerifiedPage", Object(
            ("compared", Whole("Keys with a value on either side. Each element or field of a data type counts.")),
            ("missing", Whole("Keys that the target lacks.")),
            ("extra", Whole("Keys that only the target has.")),
            ("different", Whole("Keys with other values at the target.")),
            ("repaired", Whole("Keys that differed, and no longer do.")),
            ("changing", Whole("Keys that were being written, and were not judged.")),
            ("examples", Array(Text("A key that differs."))),
            ("next", Nullable(Text("The token for the next page; null after the last."))),
            ("isBehind", Truth("Whether a link must catch up first. Then next leads to the same page.")))),
        ("BatchReceipt", Object(
            ("instance", Text("A random name of the process that answers.")),
            ("clock", Text("The target's time.", "date-time")),
            ("generation", Nullable(Text("If it is not that of the batch, the source copies all again."))),
            ("fenced", Truth("Whether the link may no longer write the bucket.")),
            ("report", Nullable(new() { Type = JsonSchemaType.Object, Description = "The state of the copy. Only links read it." })),
            ("rejected", Whole("Invalid records, which were left out.")))),
    ];

    private static OpenApiSchema LinkedBucket() => Object(
        ("bucket", Text("The bucket.")),
        ("state", Choice(
            "What the link does.",
            LinkStates.Copying, LinkStates.Following, LinkStates.Retrying, LinkStates.Paused, LinkStates.Fenced, LinkStates.Expired,
            LinkStates.Comparing, LinkStates.Differs)),
        ("lagSeconds", Number("The age of the oldest change that the target may lack.")),
        ("completeAt", Nullable(Text("The target has every write that was acknowledged before this time.", "date-time"))),
        ("sent", Whole("Records sent.")),
        ("rejected", Whole("Records that the target found invalid.")),
        ("node", Nullable(Text("The node that sends."))),
        ("error", Nullable(Text("Why the link does not advance."))));

    private static OpenApiSchema Link(bool isNew)
    {
        var schema = Object(
            ("to", Array(Text("The URL of a front door of the target."))),
            ("buckets", Array(Text("A bucket."))),
            ("key", Text("An access key of the target. It is never shown again.")),
            ("ca", Text("The certificate authority to trust, in PEM.")),
            ("overwrite", Truth("Whether to discard, this once, what only the target has in linearizable buckets.")),
            ("allowRevive", Truth("Whether to link clusters that parted long ago, although deleted values may return.")),
            ("allowHttp", Truth("Whether plain HTTP may go to other machines.")));
        if (isNew) schema.Properties!["name"] = Text("The link's name.");
        schema.Required = isNew ? new HashSet<string> { "name", "to", "buckets" } : null;
        schema.AdditionalPropertiesAllowed = false;
        return schema;
    }

    private static OpenApiSchema VerifyRequest()
    {
        var schema = Object(
            ("bucket", Text("A bucket of the link.")),
            ("after", Text("The token next of the page before.")),
            ("repair", Truth("Whether to send what is missing or out of date.")),
            ("overwrite", Truth("Whether to repair, and also discard what only the target has.")));
        schema.Required = new HashSet<string> { "bucket" };
        schema.AdditionalPropertiesAllowed = false;
        return schema;
    }

    private static OpenApiOperation Verify(OperationBuilder operations)
    {
        var verify = operations.Operation(
            "verifyLink", "Compares the next part of a bucket with the link's target.", [InPath("name", "The name.", maxLength: 64)],
            [(200, operations.Json("What was found.", "VerifiedPage"))],
            [.. Always, .. OfBody, ProblemKind.QuorumNotMet, ProblemKind.LinkNotFound]);
        verify.RequestBody = operations.JsonBody("VerifyRequest", ReplicationEndpoints.MaxLinkBytes);
        return verify;
    }

    private static OpenApiOperation Receive(OperationBuilder operations)
    {
        var bucket = InQuery("bucket", Text("The bucket."));
        bucket.Required = true;
        var receive = operations.Operation(
            "receiveBatch", "Takes a batch from another cluster. Only links call it.", [bucket],
            [(200, operations.Json("The receipt.", "BatchReceipt"))],
            [.. Always, .. OfBody, ProblemKind.QuorumNotMet, ProblemKind.DeadlineExceeded, ProblemKind.StoreFull]);
        receive.RequestBody = new OpenApiRequestBody
        {
            Required = true,
            Description = $"At most {RestoreEndpoint.MaxBytes} bytes.",
        }.With(RestoreEndpoint.MediaType, AnyBytes());
        return receive;
    }
}

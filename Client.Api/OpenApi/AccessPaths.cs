using Microsoft.OpenApi;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of access keys, and of the keys that are requested most.</summary>
internal static class AccessPaths
{
    private static readonly ProblemKind[] Quorum = [.. Always, ProblemKind.QuorumNotMet, ProblemKind.DeadlineExceeded];

    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations, ApiOptions options) =>
    [
        ("/v1/keys", Path(
            (HttpMethod.Get, operations.Operation(
                "getAccessKeys",
                "The access keys that were not withdrawn.",
                [],
                [(200, operations.Json("The keys.", "AccessKeys"))],
                Quorum)),
            (HttpMethod.Post, Add(operations, options)))),
        ("/v1/keys/{id}", Path((HttpMethod.Delete, operations.Operation(
            "withdrawAccessKey",
            "Withdraws an access key for good.",
            [InPath("id", "The key's id.", maxLength: 64)],
            [(204, Bare("It is not taken any more."))],
            [.. Quorum, ProblemKind.StoreFull, ProblemKind.AccessKeyNotFound, ProblemKind.AccessKeyRefused])))),
        ("/v1/keys/{id}/limits", Path((HttpMethod.Put, SetLimits(operations, options)))),
        ("/v1/cluster/hot", Path((HttpMethod.Get, operations.Operation(
            "getHotKeys",
            "Counts for some seconds which keys are requested most at this front door.",
            [
                InQuery("seconds", Whole("How long is counted: 1 to 60; 10 when left out.")),
                InQuery("limit", Whole("The most keys: 1 to 100; 20 when left out.")),
            ],
            [(200, operations.Json("The keys.", "HotKeys"))],
            ProblemKind.InvalidArgument, ProblemKind.Overloaded)))),
    ];

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas(OpenApiDocument document) =>
    [
        ("AccessGrant", Object(
            ("buckets", Nullable(Text("A bucket's name, or what names begin with and a *; null: the cluster."))),
            ("rights", Array(Choice("A right. The cluster has only administer, which amounts to all, and monitor.", RightNames.Names))))),
        ("NewAccessKey", New(document)),
        ("AccessKey", Key(document)),
        ("AccessKeyLimits", Limits()),
        ("AccessKeys", Object(("keys", Array(Reference("AccessKey", document))))),
        ("HotKeys", Object(
            ("seconds", Whole("How long was counted.")),
            ("keys", Array(Object(
                ("bucket", Text("The bucket.")),
                ("key", Text("The key.")),
                ("perSecond", Number("Requests a second, at most.")),
                ("atLeast", Number("Requests a second, at least."))))))),
    ];

    private static OpenApiOperation Add(OperationBuilder operations, ApiOptions options)
    {
        var created = operations.Json("The key, with its text, which is shown this once.", "AccessKey");
        created.Headers = Bare("", ("Location", "The key's path.")).Headers;
        var add = operations.Operation(
            "addAccessKey",
            "Makes an access key. Since the first one, everybody needs a key.",
            [],
            [(201, created)],
            [
                .. Quorum, ProblemKind.RequestTimeout, ProblemKind.AccessKeyRefused, ProblemKind.ValueTooLarge,
                ProblemKind.UnsupportedMediaType, ProblemKind.StoreFull,
            ]);
        add.RequestBody = operations.JsonBody("NewAccessKey", options.MaxDocumentBytes);
        return add;
    }

    private static OpenApiOperation SetLimits(OperationBuilder operations, ApiOptions options)
    {
        var set = operations.Operation(
            "setAccessKeyLimits",
            "Replaces what an access key may send and get in a second.",
            [InPath("id", "The key's id.", maxLength: 64)],
            [(200, operations.Json("The key.", "AccessKey"))],
            [
                .. Quorum, ProblemKind.RequestTimeout, ProblemKind.AccessKeyRefused, ProblemKind.AccessKeyNotFound,
                ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType, ProblemKind.StoreFull,
            ]);
        set.RequestBody = operations.JsonBody("AccessKeyLimits", options.MaxDocumentBytes);
        return set;
    }

    private static OpenApiSchema Limits()
    {
        var schema = Object(
            ("requestsPerSecond", Nullable(Whole("At each door; at least 1. Null, or left out: no limit."))),
            ("bytesPerSecond", Nullable(Whole("Of values, at each door; at least 1024. Null, or left out: no limit."))));
        (schema.Required, schema.AdditionalPropertiesAllowed) = (null, false);
        return schema;
    }

    private static OpenApiSchema New(OpenApiDocument document)
    {
        var schema = Object(("name", Text("What people call it.")), ("grants", Array(Reference("AccessGrant", document))));
        schema.Properties!["expires"] = Nullable(Text("How long it is valid, such as 90d; null, or left out: for ever."));
        schema.AdditionalPropertiesAllowed = false;
        return schema;
    }

    private static OpenApiSchema Key(OpenApiDocument document)
    {
        var schema = Object(
            ("id", Text("Its id.")),
            ("name", Text("Its name.")),
            ("madeAt", Nullable(Text("When it was made; null of one from the configuration.", "date-time"))),
            ("expiresAt", Nullable(Text("From when on it is not taken any more; null: never.", "date-time"))),
            ("grants", Array(Reference("AccessGrant", document))));
        schema.Properties!["key"] = Text("The key itself, in the answer to its making alone.");
        schema.Properties["limits"] = Reference("AccessKeyLimits", document);
        return schema;
    }
}

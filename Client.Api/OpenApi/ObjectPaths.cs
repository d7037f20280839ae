using System.Globalization;
using Microsoft.OpenApi;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the object routes.</summary>
internal static class ObjectPaths
{
    private static readonly (string, string) Context = (HeaderNames.Context, "The causal context: send it with the write that replaces what was read.");
    private static readonly (string, string) ETag = ("ETag", "The strong entity tag of the key's version set.");
    private static readonly (string, string) LastModified = ("Last-Modified", "When the value, or the latest sibling, was written.");
    private static readonly (string, string) Expires = (HeaderNames.Expires, "When the value begins to read as deleted; absent for one that lives for ever.");

    private static readonly (string, string) WrittenAt = (HeaderNames.WrittenAt, "When a value that expires was written.");
    private static readonly (string, string) ReadAt = (HeaderNames.ReadAt, "When a value that expires was read, by the clock that it expires by; absent where none does.");

    private static readonly (string, string) RingVersion = (HeaderNames.RingVersion, "The version of the ring that the coordinator goes by.");

    private static readonly (string, string) Revision =
        (HeaderNames.Revision, "In a linearizable bucket: a number that rises with each write of the key. It is also the entity tag.");

    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations, ApiOptions options) =>
    [
        ("/v1/buckets/{bucket}/keys/{key}", OperationBuilder.Path(
            (HttpMethod.Get, Read(operations, "getObject", "Reads a value, or all siblings.", withBody: true)),
            (HttpMethod.Head, Read(operations, "headObject", "Reads what GET would answer, without the body.", withBody: false)),
            (HttpMethod.Put, Put(operations, options)),
            (HttpMethod.Post, Update(operations, options)),
            (HttpMethod.Delete, Delete(operations)))),
        ("/v1/buckets/{bucket}/keys/{key}/touch", OperationBuilder.Path((HttpMethod.Post, Touch(operations)))),
    ];

    /// <summary>The parts of the path that name an object.</summary>
    public static IEnumerable<IOpenApiParameter> Key() =>
    [
        Bucket(),
        OperationBuilder.InPath("key", "1 to 1,024 bytes of UTF-8, percent-encoded; a slash in the key as %2F.", 1_024),
    ];

    /// <summary>The part of the path that names a bucket.</summary>
    public static OpenApiParameter Bucket() => OperationBuilder.InPath("bucket", "1 to 64 of A-Z a-z 0-9 . _ -", 64);

    private static OpenApiOperation Read(OperationBuilder operations, string id, string summary, bool withBody)
    {
        var found = OperationBuilder.Bare("The value.", Context, ETag, LastModified, Expires, WrittenAt, ReadAt, RingVersion, Revision);
        var several = OperationBuilder.Bare("Concurrent writes left several values.", Context, ETag, LastModified, ReadAt, RingVersion, ("Vary", "Accept"));
        var unchanged = OperationBuilder.Bare(
            "The client's entity tag is the present one.", Context, ETag, LastModified, Expires, WrittenAt, ReadAt, RingVersion, Revision);
        if (withBody)
        {
            found.With("*/*", OperationBuilder.AnyBytes());
            several.With("application/json", operations.MediaType("Siblings")).With("multipart/mixed", OperationBuilder.AnyBytes());
        }
        return operations.Operation(
            id,
            summary,
            [
                .. Key(),
                OperationBuilder.InQuery("r", DocumentSchemas.Quorum("Replicas to wait for; the bucket's when left out.")),
                Timeout(),
                Sloppy(),
                OperationBuilder.InQuery("sibling", DocumentSchemas.Text("The id of the sibling to answer with.")),
                OperationBuilder.InQuery("field", new OpenApiSchema
                {
                    Type = JsonSchemaType.Array,
                    Items = new OpenApiSchema { Type = JsonSchemaType.String },
                    Description = "Reads only this field of a map. Repeat it for nested maps, outermost first.",
                }),
                OperationBuilder.InQuery("contains", DocumentSchemas.Text("Answers true or false: whether the set has this element.")),
                OperationBuilder.InQuery("count", DocumentSchemas.Choice("Whether to answer with the size of the set.", "true", "false")),
                OperationBuilder.InQuery("limit", new OpenApiSchema
                {
                    Type = JsonSchemaType.Integer,
                    Description = "Answers with a page of at most so many elements or fields. An empty page is the end.",
                }),
                OperationBuilder.InQuery("after", DocumentSchemas.Text("The last element or field of the page before.")),
                OperationBuilder.InHeader("If-None-Match", "Entity tags, or *: answer 304 when one of them is the present one."),
                OperationBuilder.InHeader("Accept", "multipart/mixed to get siblings in that form."),
            ],
            [(200, found), (300, several), (304, unchanged)],
            ProblemKind.InvalidArgument, ProblemKind.KeyNotFound, ProblemKind.ValueTooLarge, ProblemKind.Internal, ProblemKind.ValueDamaged,
            ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable, ProblemKind.DeadlineExceeded);
    }

    private static OpenApiOperation Put(OperationBuilder operations, ApiOptions options)
    {
        var put = operations.Operation(
            "putObject",
            "Writes a value.",
            [
                .. Key(),
                .. WriteParameters(),
                OperationBuilder.InQuery("ttl", DocumentSchemas.Ttl(
                    "How long the value lives; the bucket's ttl when left out; none: for ever; keep: as before, in a linearizable bucket.",
                    pattern: "^(none|keep|[0-9]{1,9}(ms|s|m|h|d))$")),
                OperationBuilder.InHeader(HeaderNames.Context,
                    "The context of the read whose versions this write replaces; without it the write is concurrent with all."),
                OperationBuilder.InHeader("If-None-Match", "Only *: write when the key has no value."),
                OperationBuilder.InHeader("If-Match", "Entity tags, or *: write when one of them is the present one."),
            ],
            [(204, OperationBuilder.Bare("Written.", Context, ETag, RingVersion, Revision))],
            ProblemKind.InvalidArgument, ProblemKind.RequestTimeout, ProblemKind.TooManySiblings, ProblemKind.ReadOnly,
            ProblemKind.PreconditionFailed, ProblemKind.ValueTooLarge,
            ProblemKind.Internal, ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable, ProblemKind.DeadlineExceeded, ProblemKind.StoreFull);
        put.RequestBody = new OpenApiRequestBody
        {
            Required = true,
            Description = string.Create(CultureInfo.InvariantCulture, $"The value: 0 to {options.MaxValueBytes} bytes. Its Content-Type is kept."),
        }.With("*/*", OperationBuilder.AnyBytes());
        return put;
    }

    private static OpenApiOperation Update(OperationBuilder operations, ApiOptions options)
    {
        var value = OperationBuilder.Bare("Done. This is the value now.", Expires, RingVersion, Revision);
        value.With("application/json", new() { Schema = new OpenApiSchema { Description = "The value." } });
        var update = operations.Operation(
            "updateObject",
            "Changes a counter, a register, a set or a map. In a linearizable bucket, increments a number and returns it.",
            [
                .. Key(),
                .. WriteParameters(),
                OperationBuilder.InQuery(
                    "value", DocumentSchemas.Choice("Whether to answer with the value that it led to.", "true", "false")),
                OperationBuilder.InQuery("ttl", DocumentSchemas.Ttl(
                    "Starts the value's expiry, unless it has one; the bucket's ttl when left out; none: the change never expires.",
                    pattern: "^(none|[0-9]{1,9}(ms|s|m|h|d))$")),
            ],
            [(200, value), (204, OperationBuilder.Bare("Done. The value was not asked for, or there is none now.", RingVersion))],
            ProblemKind.InvalidArgument, ProblemKind.RequestTimeout, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType,
            ProblemKind.Internal, ProblemKind.PartlyDone, ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable,
            ProblemKind.DeadlineExceeded, ProblemKind.StoreFull, ProblemKind.ReadOnly);
        update.RequestBody = operations.JsonBody("Operation", options.MaxValueBytes);
        return update;
    }

    private static OpenApiOperation Delete(OperationBuilder operations) => operations.Operation(
        "deleteObject",
        "Deletes a key.",
        [
            .. Key(),
            .. WriteParameters(),
            OperationBuilder.InHeader(HeaderNames.Context, "The context of the read whose versions are to go; without it, all that a quorum knows."),
            OperationBuilder.InHeader("If-Match", "Entity tags, or *: delete when one of them is the present one."),
        ],
        [(204, OperationBuilder.Bare("Deleted, or there was nothing to delete.", Context, RingVersion, Revision))],
        ProblemKind.InvalidArgument, ProblemKind.TooManySiblings, ProblemKind.ReadOnly, ProblemKind.PreconditionFailed,
        ProblemKind.Internal, ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable, ProblemKind.DeadlineExceeded, ProblemKind.StoreFull);

    private static OpenApiOperation Touch(OperationBuilder operations) => operations.Operation(
        "touchObject",
        "Renews how long a value lives, in a bucket that keeps the last write.",
        [
            .. Key(),
            OperationBuilder.InQuery("ttl", DocumentSchemas.Ttl("How long the value is to live from now on, at least; none: for ever. It must be given.", pattern: "^(none|[0-9]{1,9}(ms|s|m|h|d))$")),
            .. WriteParameters(),
        ],
        [(204, OperationBuilder.Bare("The value lives so long.", Context, ETag, RingVersion, Revision))],
        ProblemKind.InvalidArgument, ProblemKind.KeyNotFound,
        ProblemKind.Internal, ProblemKind.QuorumNotMet, ProblemKind.Overloaded, ProblemKind.ClusterUnavailable,
        ProblemKind.DeadlineExceeded, ProblemKind.StoreFull, ProblemKind.ReadOnly);

    public static OpenApiParameter Timeout() => OperationBuilder.InQuery("timeout", new OpenApiSchema
    {
        Type = JsonSchemaType.String,
        Pattern = "^[0-9]{1,9}(ms|s)?$",
        Description = "How long the request may take: milliseconds, or with a unit, such as 250ms or 2s.",
    });

    private static OpenApiParameter Sloppy() => OperationBuilder.InQuery("sloppy", DocumentSchemas.Choice(
        "Whether fallbacks may take the place of home replicas that cannot be reached; true in eventual buckets.", "true", "false"));

    private static OpenApiParameter[] WriteParameters() =>
    [
        .. WriteQuery(),
        OperationBuilder.InHeader(
            HeaderNames.IdempotencyKey,
            "1 to 64 characters. A repeat with the same one counts once, and another request with it is refused."),
        OperationBuilder.InHeader(
            HeaderNames.FirstAttempt, "true: the idempotency key has never been sent, which saves the read that looks for it."),
    ];

    public static OpenApiParameter[] WriteQuery() =>
        [OperationBuilder.InQuery("w", DocumentSchemas.Quorum("Replicas to wait for; the bucket's when left out.")), Timeout(), Sloppy()];
}

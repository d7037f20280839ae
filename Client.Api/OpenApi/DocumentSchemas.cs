using System.Text.Json.Nodes;
using Microsoft.OpenApi;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>The schemas of the API's JSON documents.</summary>
internal static class DocumentSchemas
{
    public static IEnumerable<(string Name, OpenApiSchema Schema)> All(OpenApiDocument document) =>
    [
        ("Problem", Problem()),
        ("Siblings", Object(("siblings", Array(Object(
            ("id", Text("What ?sibling= takes: the same on every node.")),
            ("contentType", Text("The media type that was written with the value.")),
            ("lastModified", Text("When it was written.", "date-time")),
            ("expires", Nullable(Text("When it begins to read as deleted; null: never.", "date-time"))),
            ("size", Whole("The value's size in bytes.")),
            ("value", Text("The value in base64.", "byte"))))))),
        ("Operation", Operation(document)),
        ("Bucket", Bucket(required: true)),
        ("BucketChange", Bucket(required: false)),
        ("BucketPatch", BucketPatch()),
        .. ListPaths.Schemas(document),
        ("Keys", Keys()),
        ("Changes", ChangePaths.Page()),
        ("Cluster", WithFewerCopies(ClusterSchema(document))),
        ("Ring", Ring()),
        ("Location", Object(
            ("bucket", Text("The bucket.")),
            ("key", Text("The key.")),
            ("hash", Text("The key's position on the ring, as 32 hexadecimal digits.")),
            ("range", Whole("Its key range.")),
            ("n", Whole("Home replicas.")),
            ("replicas", Array(Object(
                ("node", Text("The node.")),
                ("isHome", Truth("False for a fallback.")),
                ("state", Choice("What the node answered.", "present", "deleted", "missing", "corrupt", "unreachable", "not-asked")),
                ("eTag", Nullable(Text("The entity tag of its version set."))),
                ("siblings", Whole("How many live values it holds."))))))),
        ("Health", Health()),
        .. BulkPaths.Schemas(Problem()),
        .. TransactionPaths.Schemas(),
        .. ImportPaths.Schemas(),
        .. DeletionPaths.Schemas(document),
        .. PartitionPaths.Schemas(document),
        .. NodeSchemas.All(document),
        .. RepairSchemas.All(document),
        .. PlanSchemas.All(document),
        .. AccessPaths.Schemas(document),
        .. TrafficPaths.Schemas(document),
        .. ReplicationPaths.Schemas(),
    ];

    public static OpenApiSchema Text(string description, string? format = null) =>
        new() { Type = JsonSchemaType.String, Description = description, Format = format };

    public static OpenApiSchema Whole(string description) => new() { Type = JsonSchemaType.Integer, Format = "int64", Description = description };

    /// <summary>A time to live.</summary>
    public static OpenApiSchema Ttl(string description, string pattern) => new()
    {
        Type = JsonSchemaType.String,
        Pattern = pattern,
        Description = $"{description} A whole number with a unit, such as 90s or 30d.",
    };

    /// <summary>One of some words.</summary>
    public static OpenApiSchema Choice(string description, params IEnumerable<string> words) =>
        new() { Type = JsonSchemaType.String, Description = description, Enum = [.. words.Select(word => (JsonNode)word)] };

    /// <summary>A quorum's size: a word or a number.</summary>
    public static OpenApiSchema Quorum(string description) => new()
    {
        Description = description,
        OneOf =
        [
            Choice("A word; local-quorum is a quorum of the home replicas in the zone of the node that coordinates the request.", "one", "quorum", "local-quorum", "all"),
            new OpenApiSchema { Type = JsonSchemaType.Integer, Minimum = "1", Description = "A number of replicas." },
        ],
    };

    public static OpenApiSchemaReference Reference(string name, OpenApiDocument document) => new(name, document);

    public static OpenApiSchema Number(string description) => new() { Type = JsonSchemaType.Number, Format = "double", Description = description };

    /// <summary>True or false.</summary>
    public static OpenApiSchema Truth(string description) => new() { Type = JsonSchemaType.Boolean, Description = description };

    public static OpenApiSchema Array(IOpenApiSchema items) => new() { Type = JsonSchemaType.Array, Items = items };

    /// <summary>The same, or null.</summary>
    public static OpenApiSchema Nullable(OpenApiSchema schema)
    {
        schema.Type |= JsonSchemaType.Null;
        return schema;
    }

    /// <summary>An object with these members, all required.</summary>
    public static OpenApiSchema Object(params (string Name, IOpenApiSchema Schema)[] members) => new()
    {
        Type = JsonSchemaType.Object,
        Properties = members.ToDictionary(member => member.Name, member => member.Schema),
        Required = members.Select(member => member.Name).ToHashSet(),
    };

    /// <summary>Adds a member that is left out if it is empty.</summary>
    public static OpenApiSchema WithFewerCopies(OpenApiSchema schema)
    {
        schema.Properties!["fewerCopies"] = Array(Object(
            ("bucket", Text("A bucket with fewer replicas than the cluster's default.")), ("n", Whole("Its replicas of each key."))));
        return schema;
    }

    private static OpenApiSchema ClusterSchema(OpenApiDocument document)
    {
        var schema = Object(
            ("name", Text("The cluster's name.")),
            ("answeredBy", Text("The node that answers.")),
            ("version", Text("The release that the node runs.")),
            ("keyRanges", Whole("The number of key ranges.")),
            ("ringVersion", Whole("The version of the ring.")),
            ("defaults", Reference("Bucket", document)),
            ("maxValueBytes", Whole("The largest value that a client may write.")),
            ("summary", Reference("ClusterSummary", document)),
            ("nodes", Array(Reference("Node", document))),
            ("catalog", Object(
                ("identity", Nullable(Text("The cluster's identity; null until it has a catalog."))),
                ("version", Whole("The version of the answering node's catalog.")),
                ("featureLevel", Whole("The level in force; 0 while the node does not know it.")),
                ("latestFeatureLevel", Whole("The highest level of the answering node's release.")),
                ("doubt", Text("Why the node refuses requests that depend on its catalog; left out if it serves them.")),
                ("peerProof", Text("What the node asks of peers: none (no keys), missing (below level 3), secret or certificate.")),
                ("configuredKeys", Array(Object(
                    ("id", Text("An administrator's key that is in force. The list is left out unless there are several.")),
                    ("nodes", Array(Text("A member that has it in its settings.")))))),
                ("heldBackBy", Array(Text("A node whose settings forbid a higher level."))),
                ("notUpgraded", Array(Text("A node whose release lacks the latest level."))))));
        // A node of a release before 0.3.0 may have none.
        schema.Required!.Remove("catalog");
        schema.Properties!["catalog"].Required!.ExceptWith(["doubt", "peerProof", "configuredKeys"]);
        // Only from a front door outside a node, if it was overloaded lately.
        schema.Properties["frontDoorOverload"] = Reference("Overload", document);
        schema.Properties["frontDoorTroubles"] = Array(Reference("Trouble", document));
        schema.Properties["raising"] = Array(Object(("bucket", Text("A bucket whose n rises.")), ("n", Whole("Its new n."))));
        return schema;
    }

    private static OpenApiSchema BucketPatch()
    {
        var schema = Bucket(required: false);
        schema.Properties!.Remove("reset");
        schema.Properties = schema.Properties.ToDictionary(
            static each => each.Key,
            static IOpenApiSchema (each) => new OpenApiSchema { AnyOf = [each.Value, new OpenApiSchema { Type = JsonSchemaType.Null }] });
        return schema;
    }

    private static OpenApiSchema Bucket(bool required)
    {
        var schema = Object(
            ("n", Whole("Home replicas of each key.")),
            ("r", Quorum("Replicas that a read waits for.")),
            ("w", Quorum("Replicas that a write waits for.")),
            ("conflict", Choice("What becomes of concurrent versions.", "siblings", "lww", "merge")),
            ("type", Nullable(Choice("What the values are, where they merge by themselves.", "counter", "register", "set", "map"))),
            ("consistency", Choice(
                "What readers are promised. strong demands R+W>N. linearizable is chosen before the first write, and never changes.",
                "eventual", "strong", "linearizable")),
            ("changes", Truth("Whether the bucket has a change feed. Left out of answers if false.")),
            ("evict", Truth("Whether the keys that expire soonest make room at the quota. Left out of answers if false.")),
            ("partitionBy", Nullable(Text("The separator that ends a key's partition: 1 to 8 ASCII characters. Left out if none."))),
            ("raisingTo", Whole("In answers: the n that the bucket is rising to, while it is. A PUT ignores it.")),
            ("reset", Array(Text("In the answer to a change: a property that it changed without naming it. A PUT ignores it."))),
            ("quota", new OpenApiSchema
            {
                Type = required ? JsonSchemaType.Integer : JsonSchemaType.Integer | JsonSchemaType.String | JsonSchemaType.Null,
                Description = "The bytes from which writes are refused with 507. A request may give a size such as 10GB. Left out if none.",
            }),
            ("ttl", Nullable(Ttl("How long a value lives whose put does not say; null: for ever.", pattern: "^[0-9]{1,9}(ms|s|m|h|d)$"))));
        schema.Required!.ExceptWith(["type", "changes", "quota", "evict", "partitionBy", "raisingTo", "reset"]);
        if (!required)
            schema.Required = null;
        schema.AdditionalPropertiesAllowed = false;
        return schema;
    }

    private static OpenApiSchema Operation(OpenApiDocument document) => new()
    {
        Type = JsonSchemaType.Object,
        Description = "One of increment, assign and update, or add and remove.",
        Properties = new Dictionary<string, IOpenApiSchema>
        {
            ["increment"] = Whole("What a counter rises by; below 0 it falls."),
            ["assign"] = new OpenApiSchema { Description = "What a register is to hold: any JSON." },
            ["add"] = Array(Text("What to put into a set.")),
            ["remove"] = Array(Text("What to take out of a set.")),
            ["retype"] = Array(Text("A field of 'update' that may change its type.")),
            ["update"] = new OpenApiSchema
            {
                Type = JsonSchemaType.Object,
                Description = "What to do with fields of a map, by their names; null removes one.",
                AdditionalProperties = new OpenApiSchema
                {
                    AnyOf = [Reference("Operation", document), new OpenApiSchema { Type = JsonSchemaType.Null }],
                },
            },
        },
        AdditionalPropertiesAllowed = false,
    };

    /// <summary>A key with its values.</summary>
    public static OpenApiSchema Entry()
    {
        var version = Object(("value", Text("In base64.")), ("contentType", Text("The media type.")), ("expires", Text("The expiry.")));
        version.Required!.IntersectWith(["value"]);
        var problem = Object(("code", Text("The error code.")), ("detail", Text("Why the value cannot be read.")));
        var entry = Object(("key", Text("The key.")), ("versions", Array(version)), ("problem", problem));
        entry.Required!.IntersectWith(["key"]);
        return entry;
    }

    private static OpenApiSchema Keys()
    {
        var page = Object(
            ("keys", Array(Text("A key."))),
            ("entries", Array(Entry())),
            ("next", Nullable(Text("What after takes for the next page; null after the last one."))));
        page.Required!.Remove("entries");
        return page;
    }

    private static OpenApiSchema Health()
    {
        var schema = Object(("status", Choice("Passes; degraded: an operator should see to the reason.", "ok", "degraded")), ("reason", Text("What is amiss, where something is.")));
        schema.Required!.Remove("reason");
        return schema;
    }

    private static OpenApiSchema Ring() => Object(
        ("version", Whole("The ring's version.")),
        ("digest", Text("Equal digests mean equal rings.")),
        ("n", Whole("The default number of home replicas.")),
        ("members", Array(RingMember())),
        ("ranges", Array(Object(
            ("range", Whole("The range's number.")),
            ("start", Text("Its first position on the ring, as 32 hexadecimal digits.")),
            ("preferenceList", Array(Text("A node.")))))));

    private static OpenApiSchema RingMember()
    {
        var schema = Object(
            ("node", Text("The node's name.")),
            ("zone", Text("Its zone.")),
            ("weight", Whole("Its weight.")),
            ("tokens", Whole("How many vnode tokens it has.")),
            ("homeReplicas", Whole("Key ranges of which it is a home replica.")),
            ("weightedShare", Number("The key ranges that its weight alone would give it.")),
            ("fairShare", Number("The key ranges that its weight gives it under the limits of distinct nodes and zones.")));
        schema.Properties!["url"] = Text("The base URL of its HTTP API. Left out if it advertises none.", "uri");
        schema.Properties["nodeId"] = Text("Comes with url. Use that only if its /health/writable answers with this X-Kv-Node-Id.");
        return schema;
    }

    private static OpenApiSchema Problem()
    {
        var schema = Object(
            ("type", Text("Identifies the kind of problem.", "uri")),
            ("title", Text("The kind in words.")),
            ("status", Whole("The HTTP status.")),
            ("code", Choice("The kind, for programs.", ProblemKind.All.Select(kind => kind.Code))),
            ("detail", Text("What was wrong with this request.")),
            ("traceId", Text("Under which the server's log has the request.")));
        schema.Properties!["instance"] = Text("The path of the request.", "uri-reference");
        schema.Properties["outcome"] = Choice(
            "For a write. not-done: it changed nothing, and never will. unknown: it may take effect.", "not-done", "unknown");
        schema.Properties["operation"] = Whole("In a transaction: the index of the operation that was refused.");
        schema.Properties["condition"] = Choice("Its condition that did not hold.", "ifMatch", "ifNoneMatch", "ifAtLeast", "ifAtMost");
        schema.Properties["needed"] = Whole("With quorum-not-met and where replicas were asked: how many had to answer.");
        schema.Properties["got"] = Whole("How many did.");
        schema.Properties["replicas"] = Array(Object(
            ("node", Text("The node.")),
            ("status", Choice("What came of asking it.", Enum.GetValues<ReplicaStatus>().Select(EnumText.Of))),
            ("detail", Nullable(Text("Why.")))));
        return schema;
    }
}

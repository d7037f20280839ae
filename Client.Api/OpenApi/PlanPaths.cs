using Microsoft.OpenApi;
using OrleansKv.Client.Api.Plans;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of plans.</summary>
internal static class PlanPaths
{
    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations, ApiOptions options) =>
    [
        ("/v1/cluster/plans", Path(
            (HttpMethod.Get, operations.Operation("getPlans", "The plans that are not over, and the last ones that are.", [], [(200, operations.Json("The plans.", "Plans"))], Always)),
            (HttpMethod.Post, Stage(operations, options)))),
        ("/v1/cluster/plans/{id}", Path(
            (HttpMethod.Get, operations.Operation(
                "getPlan", "A plan, what it does, and how far it is.", [Id()], [(200, operations.Json("The plan.", "Plan"))], [.. Always, ProblemKind.PlanNotFound])),
            (HttpMethod.Delete, operations.Operation(
                "cancelPlan",
                "Throws a plan away, or undoes what was done of it.",
                [Id()],
                [(200, operations.Json("The plan.", "Plan"))],
                [.. Always, ProblemKind.PlanNotFound, ProblemKind.PlanRefused])))),
        ("/v1/cluster/plans/{id}/commit", Path((HttpMethod.Post, operations.Operation(
            "commitPlan",
            "Begins to carry a plan out.",
            [Id(), InQuery("dead", Text("Required if the plan has a risk: exactly the nodes that it gives up, with commas between them."))],
            [(202, operations.Json("The plan.", "Plan"))],
            [.. Always, ProblemKind.PlanNotFound, ProblemKind.PlanRefused])))),
        ("/v1/cluster/recovery", Path(
            (HttpMethod.Get, operations.Operation(
                "getRecovery",
                "What a recovery from the loss of a majority would give up. Nothing is changed.",
                [],
                [(200, operations.Json("What may be lost.", "Recovery"))],
                [.. Always, ProblemKind.PlanRefused])),
            (HttpMethod.Post, operations.Operation(
                "recover",
                "Gives up the absent members for good, and goes on with the others.",
                [InQuery("dead", Text("Required: exactly the absent members, with commas between them."))],
                [(202, operations.Json("What may be lost, and the plan that restores the copies.", "Recovery"))],
                [.. Always, ProblemKind.PlanRefused])))),
    ];

    private static OpenApiOperation Stage(OperationBuilder operations, ApiOptions options)
    {
        var created = operations.Json("The plan.", "Plan");
        created.Headers = Bare("", ("Location", "The plan's path.")).Headers;
        var stage = operations.Operation(
            "stagePlan",
            "Makes a plan of changes of the ring; nothing moves before it is committed.",
            [],
            [(201, created)],
            [.. Always, ProblemKind.RequestTimeout, ProblemKind.PlanRefused, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType]);
        stage.RequestBody = operations.JsonBody("NewPlan", options.MaxDocumentBytes);
        return stage;
    }

    private static OpenApiParameter Id() => InPath("id", "The plan's id.", maxLength: 64);
}

/// <summary>The schemas of the documents about plans.</summary>
internal static class PlanSchemas
{
    public static IEnumerable<(string Name, OpenApiSchema Schema)> All(OpenApiDocument document) =>
    [
        ("RingChange", Change()),
        ("NewPlan", NewPlan(document)),
        ("Plan", WithRisk(WithFewerCopies(Plan(document)))),
        ("Plans", Object(
            ("ringVersion", Whole("The version of the ring.")),
            ("plans", Array(Reference("Plan", document))))),
        ("Recovery", Object(
            ("cluster", Text("The cluster's identity.")),
            ("survivors", Array(Text("A member that answers."))),
            ("refilling", Array(Text("A survivor whose store is new, damaged or copied."))),
            ("dead", Array(Text("A member that is given up."))),
            ("catalogVersion", Whole("The newest version that a survivor has.")),
            ("keyRanges", Whole("The number of key ranges.")),
            ("buckets", BucketRisks()),
            ("plan", Nullable(Text("The id of the plan; null if nothing was changed."))))),
    ];

    private static OpenApiSchema BucketRisks() => Array(Object(
        ("bucket", Nullable(Text("The bucket; null for all with the default properties."))),
        ("lostRanges", Whole("Key ranges that have no intact home replica left.")),
        ("staleRanges", Whole("Other key ranges that may lack acknowledged writes."))));

    /// <summary>Only a staged plan that may lose writes has it, and not in the list of plans.</summary>
    private static OpenApiSchema WithRisk(OpenApiSchema plan)
    {
        plan.Properties!["risk"] = Object(
            ("dead", Array(Text("A node that the plan gives up."))),
            ("incomplete", Array(Text("A node that an earlier plan gave up, or that is refilled, and whose copies are not restored yet."))),
            ("keyRanges", Whole("The number of key ranges.")),
            ("buckets", BucketRisks()));
        return plan;
    }

    private static OpenApiSchema Change()
    {
        var schema = Object(
            ("change", Choice("What kind of change.", "join", "leave", "remove", "replace", "weight")),
            ("node", Name("The node that it is about.")));
        schema.Properties!["by"] = Name("With replace, which demands it: the node that comes.");
        schema.Properties["weight"] = new OpenApiSchema
        {
            Type = JsonSchemaType.Integer,
            Minimum = "1",
            Maximum = $"{PlanReader.MaxWeight}",
            Description = "With weight, which demands it, join and replace: the node's weight. Left out: the one that it is configured with, or the replaced node's.",
        };
        schema.Properties["zone"] = Name("With join and replace: the zone of the node that comes. Left out: the one that it is configured with.");
        schema.AdditionalPropertiesAllowed = false;
        return schema;
    }

    private static OpenApiSchema NewPlan(OpenApiDocument document)
    {
        var changes = Array(Reference("RingChange", document));
        (changes.MinItems, changes.MaxItems) = (1, PlanReader.MaxChanges);
        var schema = Object(("changes", changes));
        schema.AdditionalPropertiesAllowed = false;
        return schema;
    }

    private static OpenApiSchema Plan(OpenApiDocument document) => Object(
        ("id", Text("The plan's id.")),
        ("status", Choice("How far it is.", "staged", "committed", "done", "cancelled")),
        ("changes", Array(Reference("RingChange", document))),
        ("createdAt", Text("When it was made.", "date-time")),
        ("committedAt", Nullable(Text("When it was committed.", "date-time"))),
        ("endedAt", Nullable(Text("When it was done or cancelled.", "date-time"))),
        ("nodes", Array(Object(
            ("node", Text("The node.")),
            ("before", Whole("Home replicas before.")),
            ("after", Whole("Home replicas afterwards.")),
            ("gained", Whole("Home replicas that are new on it.")),
            ("lost", Whole("Home replicas that it loses.")),
            ("gainedBytes", Whole("Bytes of those that are new, as far as is known; 0 in the list of plans.")),
            ("lostBytes", Whole("Bytes of those that it loses, as far as is known; 0 in the list of plans."))))),
        ("balanceBefore", Number("The largest load of a node over its fair share before; 0 when that ring is not known any more.")),
        ("balanceAfter", Number("The same afterwards.")),
        ("spreadBefore", Number("The share of key ranges whose home replicas are in as many zones as can be, before; 0 when that ring is not known any more.")),
        ("spreadAfter", Number("The same afterwards.")),
        ("movedReplicas", Whole("Home replicas that are new on their node.")),
        ("leastReplicas", Whole("The least that any such change moves.")),
        ("movedBytes", Whole("Bytes that are to be copied, as far as is known; 0 in the list of plans.")),
        ("expectedSeconds", Number("Of a staged plan, how long it takes while no clients wait, and 0 in the list of plans; of one that is under way, how long it will still take.")),
        ("longestSeconds", Number("Of a staged plan, how long it takes while clients wait longer than usual all the time, and 0 in the list of plans; else 0.")),
        ("settledRanges", Whole("Key ranges that lie as they are to.")),
        ("moving", Array(Object(
            ("range", Whole("A key range that does not yet lie as it is to, those in the greatest danger first.")),
            ("phase", Choice("How far it is.", "settled", "filling", "switching", "draining")),
            ("ageSeconds", Number("How long the answering node has known of that phase.")),
            ("copies", Whole("Home replicas that were not given up and hold all of the range.")),
            ("keys", Whole("Keys that were brought so far, or are still to be dropped.")),
            ("waitsFor", Nullable(Text("What it waits for; null when it is about to go on.")))))));

    private static OpenApiSchema Name(string description)
    {
        var schema = Text(description);
        (schema.MinLength, schema.MaxLength) = (1, PlanReader.MaxNameLength);
        return schema;
    }
}

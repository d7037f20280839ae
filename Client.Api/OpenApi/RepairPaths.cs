using Microsoft.OpenApi;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of repair, and of restoring a backup.</summary>
internal static class RepairPaths
{
    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations) =>
    [
        ("/v1/cluster/repair", Path(
            (HttpMethod.Post, operations.Operation(
                "startRepair",
                "Compares replicas with each other at once, and repairs those that differ.",
                [
                    InQuery("range", DocumentSchemas.Whole("The key range to repair; all when left out.")),
                    InQuery("node", DocumentSchemas.Text("The node whose ranges to repair; those of all nodes when left out.")),
                ],
                [(202, operations.Json("The round that began.", "RepairStarted"))],
                Always)),
            (HttpMethod.Get, operations.Operation("getRepair", "How repair stands.", [], [(200, operations.Json("How repair stands.", "Repair"))], Always)))),
        ("/v1/cluster/scrub", ScrubPaths.Item(operations)),
        ("/v1/cluster/anti-entropy/pause", Switch(operations, "pauseAntiEntropy", "Pauses the comparison of replicas on all nodes.")),
        ("/v1/cluster/anti-entropy/resume", Switch(operations, "resumeAntiEntropy", "Resumes the comparison of replicas on all nodes.")),
        ("/v1/cluster/pace", Path((HttpMethod.Post, operations.Operation(
            "setPace",
            "Sets the share of time that each node gives to transfers, until it restarts.",
            [InQuery("percent", DocumentSchemas.Whole("1 to 100. When left out, the pace follows the clients' latency."))],
            [(200, operations.Json("What the nodes were told.", "Pace"))],
            Always)))),
        ("/v1/cluster/restore", Path((HttpMethod.Post, Restore(operations)))),
    ];

    private static OpenApiOperation Restore(OperationBuilder operations)
    {
        var operation = operations.Operation(
            "restore",
            "Takes records of a backup, as `kv restore` sends them, and joins them with what the replicas hold.",
            [InQuery("step", DocumentSchemas.Choice("What to do.", "check", "mark", "store", "access", "compare", "replace"))],
            [(200, operations.Json("What the step found or did.", "RestoreReceipt")), (204, Bare("Without a step: they are stored."))],
            [
                .. Always, ProblemKind.RequestTimeout, ProblemKind.UnsupportedMediaType, ProblemKind.ValueTooLarge,
                ProblemKind.QuorumNotMet, ProblemKind.StoreFull,
            ]);
        operation.RequestBody = new OpenApiRequestBody
        {
            Required = true,
        }.With(RestoreEndpoint.MediaType, AnyBytes());
        return operation;
    }

    private static OpenApiPathItem Switch(OperationBuilder operations, string id, string summary) =>
        Path((HttpMethod.Post, operations.Operation(id, summary, [], [(200, operations.Json(summary, "Pause"))], Always)));
}

/// <summary>The schemas of the documents about repair.</summary>
internal static class RepairSchemas
{
    public static IEnumerable<(string Name, OpenApiSchema Schema)> All(OpenApiDocument document) =>
    [
        ("RepairStarted", Object(
            ("id", Text("The round's id.")),
            ("exchanges", Whole("Exchanges of a range between two replicas that belong to it.")),
            ("unreached", Array(Text("A node that takes no part because it did not answer."))))),
        ("RestoreReceipt", Receipt()),
        .. ScrubPaths.Schemas(),
        ("RepairRound", Round()),
        ("Repair", Object(("rounds", Array(Reference("RepairRound", document))), ("nodes", Array(Node())))),
        ("Pace", Object(
            ("percent", Nullable(Whole("What the nodes were told; null for the automatic pace."))),
            ("unreached", Array(Text("A node that did not answer."))))),
        ("Pause", Object(
            ("paused", Truth("What the nodes were told.")),
            ("unreached", Array(Text("A node that did not answer."))))),
    ];

    private static OpenApiSchema Receipt()
    {
        var schema = Object(
            ("hasKeys", Truth("Whether the target has keys already.")),
            ("kept", Array(Text("A bucket whose properties stay."))),
            ("superseded", Whole("Records whose value lost to a newer version.")),
            ("refused", Array(Object(("bucket", Text("A bucket whose records were left out.")), ("reason", Text("Why."))))),
            ("notes", Array(Text("A sentence for the operator."))),
            ("same", Whole("Keys that were as `compare` or `replace` names them.")));
        // Only from a check of the whole cluster, from feature level 3 on.
        schema.Properties!["marks"] = Array(Text("What an earlier `mark` has left."));
        return schema;
    }

    private static OpenApiSchema Round() => Object(
        ("id", Text("The round's id.")),
        ("ended", Truth("True when nothing of it is left to do.")),
        ("exchanges", Whole("Exchanges that belong to it.")),
        ("done", Whole("Those that came to their end.")),
        ("failed", Whole("Those that failed, or whose peer is down.")),
        ("keys", Whole("Version sets that were stored because of it.")),
        ("bytes", Whole("Bytes that it moved.")));

    private static OpenApiSchema Node() => Object(
        ("node", Text("The node.")),
        ("failure", Nullable(Text("Why it did not answer; then all that follows is null."))),
        ("paused", Nullable(Truth("True while it begins no exchanges."))),
        ("running", Nullable(Whole("Exchanges that run."))),
        ("exchanges", Nullable(Whole("Exchanges that came to their end, since its process started."))),
        ("failures", Nullable(Whole("Exchanges that failed."))),
        ("keysRepaired", Nullable(Whole("Version sets that were stored because of an exchange, on either side."))),
        ("bytesMoved", Nullable(Whole("Bytes of the messages of its exchanges."))),
        ("treesRebuilt", Nullable(Whole("Merkle trees that did not say what the store has."))),
        ("ranges", Nullable(Array(Object(
            ("range", Whole("The key range.")),
            ("peer", Text("The other home replica's node.")),
            ("ageSeconds", Nullable(Number("Time since the last exchange that came to its end."))),
            ("outOfDate", Whole("Keys that the last exchange found to differ.")),
            ("failure", Nullable(Text("Why the last attempt failed."))))))));
}

using Microsoft.OpenApi;
using OrleansKv.Client.Api.Backup;
using OrleansKv.Client.Api.Problems;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of repair, and of restoring a backup.</summary>
internal static class RepairPaths
{
    /// <summary>The paths.</summary>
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
        ("/v1/cluster/anti-entropy/pause", Switch(operations, "pauseAntiEntropy", "Pauses the comparison of replicas on all nodes.")),
        ("/v1/cluster/anti-entropy/resume", Switch(operations, "resumeAntiEntropy", "Resumes the comparison of replicas on all nodes.")),
        ("/v1/cluster/restore", Path((HttpMethod.Post, Restore(operations)))),
    ];

    private static OpenApiOperation Restore(OperationBuilder operations)
    {
        var operation = operations.Operation(
            "restore",
            "Takes records of a backup, as `kv restore` sends them, and joins them with what the replicas hold.",
            [],
            [(204, Bare("All home replicas have stored them."))],
            [
                .. Always, ProblemKind.RequestTimeout, ProblemKind.UnsupportedMediaType, ProblemKind.ValueTooLarge,
                ProblemKind.QuorumNotMet, ProblemKind.StoreFull,
            ]);
        operation.RequestBody = new OpenApiRequestBody
        {
            Required = true,
            Content = new Dictionary<string, OpenApiMediaType> { [RestoreEndpoint.MediaType] = AnyBytes() },
        };
        return operation;
    }

    private static OpenApiPathItem Switch(OperationBuilder operations, string id, string summary) =>
        Path((HttpMethod.Post, operations.Operation(id, summary, [], [(200, operations.Json(summary, "Pause"))], Always)));
}

using Microsoft.OpenApi;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes and documents of scrubs.</summary>
internal static class ScrubPaths
{
    public static OpenApiPathItem Item(OperationBuilder operations) => Path(
        (HttpMethod.Post, operations.Operation(
            "startScrub",
            "Has the nodes verify their stores on the disk, and repair what is damaged.",
            [InQuery("node", DocumentSchemas.Text("The node to scrub; all when left out."))],
            [(202, operations.Json("The nodes that were asked.", "Scrub"))],
            Always)),
        (HttpMethod.Get, operations.Operation(
            "getScrub", "How scrubs stand.", [], [(200, operations.Json("All nodes.", "Scrub"))], Always)));

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas() =>
    [
        ("Scrub", Object(("nodes", Array(Object(
            ("node", Text("The node.")),
            ("failure", Nullable(Text("Why it did not answer."))),
            ("scrub", Nullable(Status()))))))),
        ("NodeScrub", Status()),
    ];

    private static OpenApiSchema Status() => Object(
        ("supported", Truth("False for a store that has no scrub.")),
        ("passes", Whole("The passes that the store has completed.")),
        ("ageSeconds", Nullable(Whole("Time since the last one ended."))),
        ("percent", Nullable(Whole("How much of the log the running pass has read; null while none runs."))),
        ("queued", Truth("Whether another pass follows the running one at once.")),
        ("damagedKeys", Whole("Keys that are known to be damaged on the node now.")),
        ("last", Nullable(Object(
            ("bytes", Whole("The bytes that the last completed pass verified.")),
            ("damaged", Whole("Live records that were damaged.")),
            ("repaired", Whole("Those that are sound again.")),
            ("waiting", Whole("Those that could not be repaired yet.")),
            ("lost", Whole("Those of which no replica has a sound copy.")),
            ("harmless", Whole("Damaged stretches without a live record.")),
            ("lostKeys", Array(Object(("bucket", Text("The bucket.")), ("key", Text("One of the first lost keys.")))))))));
}

using Microsoft.OpenApi;
using OrleansKv.Audit;
using OrleansKv.Client.Api.Cluster;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes that show who loads the cluster, and who has changed it.</summary>
internal static class TrafficPaths
{
    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations) =>
    [
        ("/v1/cluster/top", Path((HttpMethod.Get, operations.Operation(
            "getTop",
            "Who loads the cluster, over the last 5 to 10 seconds, and the latest slow requests.",
            [InQuery("limit", Whole($"Rows of each list: 1 to {TrafficEndpoints.MaxRows}; {TrafficEndpoints.TopRows} when left out."))],
            [(200, operations.Json("The figures of all nodes.", "Top"))],
            Always)))),
        ("/v1/cluster/audit", Path((HttpMethod.Get, operations.Operation(
            "getAudit",
            "The latest administrative changes.",
            [InQuery("limit", Whole($"The most entries: 1 to {AuditEntry.Capacity}; {TrafficEndpoints.AuditRows} when left out."))],
            [(200, operations.Json("The entries, the oldest first.", "Audit"))],
            Always)))),
    ];

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas(OpenApiDocument document) =>
    [
        ("TopRow", Object(
            ("name", Text("A bucket, a node, the name of an access key, or an address.")),
            ("workPercent", Number("Its part of the work: each request's cost times the time that it ran.")),
            ("requestsPerSecond", Number("Requests that have ended.")),
            ("bytesPerSecond", Number("Their bytes in and out.")),
            ("p50Ms", Nullable(Number("The median latency, with the wait in the queue; null without requests."))),
            ("p99Ms", Nullable(Number("The same for the 99th percentile."))),
            ("waiting", Whole("Requests that are in the queue now.")),
            ("refusedPerSecond", Number("Requests that were refused for overload or by a rate limit.")))),
        ("Top", WithPartitions(Object(
            ("summary", Text("One sentence that names the cause of waiting, or else the largest load.")),
            ("buckets", Array(Reference("TopRow", document))),
            ("clients", Array(Reference("TopRow", document))),
            ("nodes", Array(Reference("TopRow", document))),
            ("slow", Array(Slow())),
            ("unanswered", Array(Text("A node that is missing in the figures.")))))),
        ("Audit", Object(
            ("entries", Array(Object(
                ("id", Whole("A random number.")),
                ("at", Text("When the change was made.", "date-time")),
                ("node", Text("The node that took it.")),
                ("accessKey", Nullable(Text("The name of the caller's access key."))),
                ("address", Nullable(Text("The caller's address; null for a call within a node's process."))),
                ("action", Text("What was done.")),
                ("confirmed", Truth("False if the call failed, and may have taken effect all the same."))))),
            ("unanswered", Array(Text("A node whose copy could not be read."))))),
    ];

    private static OpenApiSchema WithPartitions(OpenApiSchema top)
    {
        top.Properties!["partitions"] = Array(Object(
            ("bucket", Text("The bucket of a partition with many requests.")),
            ("partition", Nullable(Text("Its name; null without the right to list the bucket."))),
            ("requestsPerSecond", Number("Its requests, at least."))));
        return top;
    }

    private static OpenApiSchema Slow() => Object(
        ("id", Whole("Its number at its node.")),
        ("at", Text("When it arrived.", "date-time")),
        ("node", Text("The node that took it.")),
        ("accessKey", Nullable(Text("The name of its access key."))),
        ("address", Nullable(Text("Its client's address."))),
        ("operation", Text("An HTTP method, a Redis command, or a word such as transaction.")),
        ("bucket", Text("Its bucket.")),
        ("key", Nullable(Text("Its first key; null if it has none, or the caller may not list the bucket."))),
        ("totalMs", Number("From its arrival to its end.")),
        ("queueMs", Number("Until it was let in.")),
        ("lockMs", Number("For a transaction that held the key.")),
        ("replica", Nullable(Text("The node for which it waited; null if it waited long for none."))),
        ("replicaMs", Number("For that node.")),
        ("diskMs", Number("The latency of that node's disk at the time.")));
}

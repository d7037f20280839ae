using Microsoft.OpenApi;
using OrleansKv.Client.Api.Import;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Coordination;
using static OrleansKv.Client.Api.OpenApi.DocumentSchemas;
using static OrleansKv.Client.Api.OpenApi.OperationBuilder;

namespace OrleansKv.Client.Api.OpenApi;

/// <summary>Describes the routes of an import from Redis.</summary>
internal static class ImportPaths
{
    public static IEnumerable<(string Path, OpenApiPathItem Item)> All(OperationBuilder operations)
    {
        var describe = operations.Operation(
            "describeRedis", "What decides whether a Redis key fits.", [], [(200, operations.Json("The limits.", "RedisLimits"))], Always);
        var store = operations.Operation(
            "importRedisKeys", "Stores keys in a Redis database, for `kv import`. Without keys, it only checks the bucket.", [],
            [(200, operations.Json("A result for each key, in their order.", "RedisResults"))],
            [
                .. Always, ProblemKind.BucketInUse, ProblemKind.ReadOnly, ProblemKind.ValueTooLarge, ProblemKind.UnsupportedMediaType,
                ProblemKind.QuorumNotMet, ProblemKind.DeadlineExceeded, ProblemKind.StoreFull,
            ]);
        store.RequestBody = operations.JsonBody("RedisKeys", ImportEndpoints.MaxBytes);
        return [("/v1/redis", Path((HttpMethod.Get, describe))), ("/v1/redis/keys", Path((HttpMethod.Post, store)))];
    }

    public static IEnumerable<(string Name, OpenApiSchema Schema)> Schemas()
    {
        var limits = Object(
            ("bucketPrefix", Text("A database's bucket is this prefix and its number.")),
            ("databases", Whole("How many databases there are.")),
            ("maxValueBytes", Whole("The limit of a string, or of an element.")),
            ("maxCollectionBytes", Whole("The limit of a whole collection; 0 if that is maxValueBytes too.")),
            ("now", Whole("The cluster's time, in Unix milliseconds.")));
        var key = Object(
            ("key", Text("The key as the bucket has it.")),
            ("value", Text("The stored value in base64.", "byte")),
            ("contentType", Text("The media type of a collection; none for a string.")),
            ("expiresAt", Whole("In Unix milliseconds; never when left out.")));
        key.Required!.IntersectWith(["key", "value"]);
        var keys = Array(key);
        keys.MaxItems = BulkLimits.MaxPuts;
        var batch = Object(("bucket", Text("A database's bucket.")), ("keys", keys), ("ifAbsent", Truth("Keep keys that have a value.")));
        batch.Required!.Remove("ifAbsent");
        var result = Choice("A pending key must be sent again.", "pending", "written", "unchanged", "kept");
        return [("RedisLimits", limits), ("RedisKeys", batch), ("RedisResults", Object(("results", Array(result))))];
    }
}

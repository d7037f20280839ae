using OrleansKv.Client.Api.Fakes;
using OrleansKv.Client.Api.Trips;

namespace OrleansKv.Client.Api.OpenApi;

public sealed partial class DocumentTests
{
    /// <summary>A body that never comes is given up after the server's grace period, which is shortened here.</summary>
    private static async Task ProvokeSlowBodiesAsync(SortedSet<string> provoked)
    {
        await using var host = await ApiHost.StartAsync(bodyGrace: TimeSpan.FromSeconds(1.1));
        async Task SlowAsync(string method, string path, string target, string contentType = "application/json")
        {
            await using var connection = await RawConnection.OpenAsync(host.Port);
            await connection.WriteAsync($"{method} {target} HTTP/1.1\r\nHost: x\r\nContent-Type: {contentType}\r\nContent-Length: 9\r\n\r\n{{");
            var response = await connection.ReadAsync();
            Problem(response, 408, "request-timeout");
            lock (provoked)
                provoked.Add($"{method} {path} 408");
        }

        await Task.WhenAll(
            SlowAsync("PUT", ObjectPath, Object("slow")),
            SlowAsync("POST", ObjectPath, Object("slow")),
            SlowAsync("POST", "/v1/buckets/{bucket}/keys", "/v1/buckets/slow/keys"),
            SlowAsync("PUT", BucketPath, "/v1/buckets/slow"),
            SlowAsync("PATCH", BucketPath, "/v1/buckets/slow"),
            SlowAsync("POST", DeletionsPath, "/v1/buckets/slow/deletions"),
            SlowAsync("POST", PartitionPath, "/v1/buckets/slow/partitions/p"),
            SlowAsync("POST", PartitionPath + "/batch", "/v1/buckets/slow/partitions/p/batch"),
            SlowAsync("POST", TransactionsPath, TransactionsPath),
            SlowAsync("POST", SentTrip.Path, SentTrip.Path, SentTrip.MediaType),
            SlowAsync("POST", PlansPath, PlansPath),
            SlowAsync("POST", "/v1/cluster/backup/changed", "/v1/cluster/backup/changed"),
            SlowAsync("POST", "/v1/cluster/backup/history", "/v1/cluster/backup/history"),
            SlowAsync("POST", KeysPath, KeysPath),
            SlowAsync("PUT", KeysPath + "/{id}/limits", KeysPath + "/slow/limits"),
            SlowAsync("POST", LinksPath, LinksPath),
            SlowAsync("PUT", LinkPath, LinksPath + "/slow"),
            SlowAsync("POST", LinkPath + "/verify", LinksPath + "/slow/verify"),
            SlowAsync("POST", BatchesPath, BatchesPath + "?bucket=slow", "application/octet-stream"),
            SlowAsync("POST", RestorePath, RestorePath, "application/octet-stream"));
    }
}

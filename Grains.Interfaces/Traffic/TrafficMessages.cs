using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Traffic;

/// <summary>Says who loads the cluster. A stateless worker, of any key.</summary>
[Alias("kv.ITrafficGrain")]
internal interface ITrafficGrain : IGrainWithIntegerKey
{
    /// <summary>Asks all nodes. Keys are shown only in buckets that the caller may list.</summary>
    [Alias("GetTop"), AllowClients(AccessNeed.AdministerCluster)]
    ValueTask<TopView> GetTopAsync(int rows);
}

/// <summary>A node's own figures. Key: the node's name; pinned to it.</summary>
[Alias("kv.INodeTrafficGrain")]
internal interface INodeTrafficGrain : IGrainWithStringKey
{
    [Alias("GetReport")]
    ValueTask<TrafficReport> GetReportAsync();
}

/// <summary>The hashes of a node's two most recent flows, and the time since their last requests.</summary>
[GenerateSerializer, Immutable, Alias("kv.FlowNews")]
internal readonly record struct FlowNews(
    [property: Id(0)] uint Last, [property: Id(1)] TimeSpan LastAge, [property: Id(2)] uint Other, [property: Id(3)] TimeSpan OtherAge);

/// <summary>What the doors of one process have seen lately.</summary>
/// <param name="Node">Its node. Nodes that share a process send the same report, under the name of one of them.</param>
/// <param name="Seconds">The time that the figures cover.</param>
/// <param name="Limit">The cost that may run at once, in small requests.</param>
/// <param name="Running">The cost that runs now.</param>
/// <param name="Waiting">The requests that wait now.</param>
/// <param name="Flows">Each client's requests to each bucket.</param>
/// <param name="Slow">The latest slow requests.</param>
[GenerateSerializer, Immutable, Alias("kv.TrafficReport")]
internal sealed record TrafficReport(
    [property: Id(0)] string Node, [property: Id(1)] double Seconds, [property: Id(2)] int Limit, [property: Id(3)] int Running,
    [property: Id(4)] int Waiting, [property: Id(5)] ImmutableArray<FlowReport> Flows, [property: Id(6)] ImmutableArray<SlowRequest> Slow)
{
    /// <summary>The partitions with most requests; null from an earlier release.</summary>
    [Id(7)]
    public ImmutableArray<PartitionRate>? Partitions { get; init; }
}

/// <summary>The requests for one partition. Its name is null if the caller may not list the bucket.</summary>
[GenerateSerializer, Immutable, Alias("kv.PartitionRate")]
internal sealed record PartitionRate(
    [property: Id(0)] string Bucket, [property: Id(1)] string? Partition, [property: Id(2)] double RequestsPerSecond);

/// <summary>One client's requests to one bucket.</summary>
/// <param name="Client">The name of its access key, or else its address.</param>
/// <param name="Address">Where the key was last used from.</param>
/// <param name="HasKey">Whether the client is an access key.</param>
/// <param name="Bucket">The bucket.</param>
/// <param name="Requests">Requests that have ended.</param>
/// <param name="Bytes">Their bytes in and out.</param>
/// <param name="Refused">Requests that were refused for overload or by a rate limit.</param>
/// <param name="Work">The cost that it has lately had running, on average.</param>
/// <param name="Waited">The seconds that requests have spent in the fair queue.</param>
/// <param name="Waiting">Requests that are there now.</param>
/// <param name="Latencies">A histogram.</param>
[GenerateSerializer, Immutable, Alias("kv.FlowReport")]
internal sealed record FlowReport(
    [property: Id(0)] string Client, [property: Id(1)] string? Address, [property: Id(2)] bool HasKey, [property: Id(3)] string Bucket,
    [property: Id(4)] long Requests, [property: Id(5)] long Bytes, [property: Id(6)] long Refused, [property: Id(7)] double Work,
    [property: Id(8)] double Waited, [property: Id(9)] int Waiting, [property: Id(10)] ImmutableArray<int> Latencies);

/// <summary>A request that took long, and where its time went. The waits may overlap.</summary>
/// <param name="Id">Its number at its node.</param>
/// <param name="At">When it arrived.</param>
/// <param name="Node">The node that took it.</param>
/// <param name="AccessKey">The name of its access key.</param>
/// <param name="Address">Its client's address.</param>
/// <param name="Operation">An HTTP method, a Redis command, or a word such as "transaction".</param>
/// <param name="Bucket">Its bucket.</param>
/// <param name="Key">Its first key; null if it has none, or the caller may not see it.</param>
/// <param name="TotalMs">From its arrival to its end.</param>
/// <param name="QueueMs">Until it was let in.</param>
/// <param name="LockMs">For a transaction that held the key.</param>
/// <param name="Replica">The node for which it waited longest; null if it waited long for none.</param>
/// <param name="ReplicaMs">For that node.</param>
/// <param name="DiskMs">The latency of that node's disk at the time.</param>
[GenerateSerializer, Immutable, Alias("kv.SlowRequest")]
internal sealed record SlowRequest(
    [property: Id(0)] long Id, [property: Id(1)] DateTimeOffset At, [property: Id(2)] string Node, [property: Id(3)] string? AccessKey,
    [property: Id(4)] string? Address, [property: Id(5)] string Operation, [property: Id(6)] string Bucket, [property: Id(7)] string? Key,
    [property: Id(8)] double TotalMs, [property: Id(9)] double QueueMs, [property: Id(10)] double LockMs,
    [property: Id(11)] string? Replica, [property: Id(12)] double ReplicaMs, [property: Id(13)] double DiskMs);

/// <summary>Who loads the cluster, over the last 5 to 10 seconds.</summary>
/// <param name="Summary">One sentence that names the cause of waiting, or else the largest load.</param>
/// <param name="Buckets">The buckets with the most work first.</param>
/// <param name="Clients">The same for clients.</param>
/// <param name="Nodes">The same for the nodes that took the requests.</param>
/// <param name="Slow">The latest slow requests, the newest first.</param>
/// <param name="Unanswered">The nodes that are missing in the figures.</param>
[GenerateSerializer, Immutable, Alias("kv.TopView")]
internal sealed record TopView(
    [property: Id(0)] string Summary, [property: Id(1)] ImmutableArray<TopRow> Buckets, [property: Id(2)] ImmutableArray<TopRow> Clients,
    [property: Id(3)] ImmutableArray<TopRow> Nodes, [property: Id(4)] ImmutableArray<SlowRequest> Slow,
    [property: Id(5)] ImmutableArray<string> Unanswered)
{
    /// <summary>The partitions with most requests first; null if none had any.</summary>
    [Id(6), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PartitionRate>? Partitions { get; init; }
}

/// <summary>The requests of one bucket, client or node. Latency includes the wait in the queue, and is null without requests.</summary>
[GenerateSerializer, Immutable, Alias("kv.TopRow")]
internal sealed record TopRow(
    [property: Id(0)] string Name, [property: Id(1)] double WorkPercent, [property: Id(2)] double RequestsPerSecond,
    [property: Id(3)] double BytesPerSecond, [property: Id(4)] double? P50Ms, [property: Id(5)] double? P99Ms,
    [property: Id(6)] int Waiting, [property: Id(7)] double RefusedPerSecond);

/// <summary>The overload of a node or a front door in the last five minutes.</summary>
/// <param name="RefusedRequests">Requests and connections that it refused at a limit of memory, requests or waiting time.</param>
/// <param name="EndedUploads">Unfinished uploads that it ended to make room.</param>
/// <param name="EndedDownloads">Unread answers that it ended to make room.</param>
/// <param name="SecondsAgo">The age of the last of these.</param>
[GenerateSerializer, Immutable, Alias("kv.OverloadReport")]
internal sealed record OverloadReport(
    [property: Id(0)] long RefusedRequests,
    [property: Id(1)] long EndedUploads,
    [property: Id(2)] long EndedDownloads,
    [property: Id(3)] long SecondsAgo);

using System.Text.Json.Serialization;

namespace OrleansKv.Client.Http.Documents;

/// <summary>The JSON documents of the HTTP API that the client reads and writes, with serializers made at build time. Members that it does not know are passed over.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(SiblingsDocument))]
[JsonSerializable(typeof(ProblemDocument))]
[JsonSerializable(typeof(BucketDocument))]
[JsonSerializable(typeof(RingDocument))]
[JsonSerializable(typeof(BucketsDocument))]
[JsonSerializable(typeof(UsageDocument))]
[JsonSerializable(typeof(KeysDocument))]
[JsonSerializable(typeof(EntriesDocument))]
[JsonSerializable(typeof(ChangesDocument))]
[JsonSerializable(typeof(PutResultsDocument))]
[JsonSerializable(typeof(StepResultsDocument))]
[JsonSerializable(typeof(bool))]
[JsonSerializable(typeof(long))]
internal sealed partial class ClientJson : JsonSerializerContext;

/// <summary>The answer 300.</summary>
internal sealed record SiblingsDocument([property: JsonRequired] SiblingDocument[] Siblings);

/// <summary>One of several siblings.</summary>
internal sealed record SiblingDocument(
    [property: JsonRequired] string ContentType, [property: JsonRequired] DateTimeOffset LastModified, DateTimeOffset? Expires, [property: JsonRequired] byte[] Value);

/// <summary>Any error.</summary>
internal sealed record ProblemDocument(
    string? Code, string? Detail, int Needed, int Got, ReplicaDocument[]? Replicas, string? Outcome, int? Operation, long? Last);

/// <summary>A replica's part in an error.</summary>
internal sealed record ReplicaDocument(string Node, string Status, string? Detail);

/// <summary>A bucket's properties. The type is left out where there is none.</summary>
internal sealed record BucketDocument(
    [property: JsonRequired] int N, [property: JsonRequired] JsonElement R, [property: JsonRequired] JsonElement W,
    [property: JsonRequired] string Conflict, [property: JsonRequired] string Consistency, string? Ttl,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Type,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Changes,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] long? Quota,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Evict,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] int? RaisingTo = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? PartitionBy = null);

/// <summary>A page of the list of buckets.</summary>
internal sealed record BucketsDocument([property: JsonRequired] string[] Buckets, string? Next);

/// <summary>The same, with what each holds.</summary>
internal sealed record UsageDocument([property: JsonRequired] KvBucketUsage[] Usage, string? Next);

/// <summary>A page of a bucket's keys.</summary>
internal sealed record KeysDocument([property: JsonRequired] string[] Keys, string? Next);

/// <summary>A page of keys with their values.</summary>
internal sealed record EntriesDocument([property: JsonRequired] EntryDocument[] Entries, string? Next);

internal sealed record EntryDocument([property: JsonRequired] string Key, VersionDocument[]? Versions, ProblemDocument? Problem);

internal sealed record VersionDocument([property: JsonRequired] byte[] Value, string? ContentType, DateTimeOffset? Expires);

/// <summary>A page of the change feed.</summary>
internal sealed record ChangesDocument([property: JsonRequired] ChangeDocument[] Changes, [property: JsonRequired] string Next, bool More);

internal sealed record ChangeDocument(
    [property: JsonRequired] string Key, [property: JsonRequired] bool Deleted, VersionDocument[]? Versions, ProblemDocument? Problem);

/// <summary>The answer to a bulk write.</summary>
internal sealed record PutResultsDocument([property: JsonRequired] PutResultDocument[] Results);

/// <summary>The result of one put in it.</summary>
internal sealed class PutResultDocument
{
    public int Status { get; set; }

    public string? Context { get; set; }

    public string? ETag { get; set; }

    public string? Code { get; set; }

    public string? Detail { get; set; }

    public string? Outcome { get; set; }

    public int Needed { get; set; }

    public int Got { get; set; }

    public ReplicaDocument[]? Replicas { get; set; }
}

/// <summary>The answer to a transaction.</summary>
internal sealed record StepResultsDocument([property: JsonRequired] StepResultDocument[] Results);

internal sealed record StepResultDocument(long? Revision, byte[]? Value, string? ContentType, DateTimeOffset? Expires, long? Number);

/// <summary>The ring.</summary>
internal sealed record RingDocument(
    [property: JsonRequired] long Version, [property: JsonRequired] int N, [property: JsonRequired] KeyRangeDocument[] Ranges,
    MemberDocument[]? Members);

/// <summary>A member of the ring. It has a URL and an id only if it advertises a URL.</summary>
internal sealed record MemberDocument([property: JsonRequired] string Node, string? Url, string? NodeId);

/// <summary>A key range of the ring.</summary>
internal sealed record KeyRangeDocument([property: JsonRequired] string[] PreferenceList);

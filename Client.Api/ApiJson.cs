using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Audit;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Access.Hot;
using OrleansKv.Client.Api.Access.Keys;
using OrleansKv.Client.Api.Buckets;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Health;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Plans;
using OrleansKv.Client.Api.Repair;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Deletions;
using OrleansKv.Membership;
using OrleansKv.Replication;
using OrleansKv.Ring;
using OrleansKv.Traffic;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api;

/// <summary>The JSON documents of the API, with serializers made at build time.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters =
    [
        typeof(QuorumSizeConverter), typeof(TtlConverter), typeof(EnumConverter<ConflictPolicy>), typeof(EnumConverter<DataType>),
        typeof(EnumConverter<Consistency>), typeof(EnumConverter<NodeStatus>), typeof(EnumConverter<ReplicaState>),
        typeof(EnumConverter<MemberStatus>), typeof(EnumConverter<NodeRole>), typeof(EnumConverter<RingChangeKind>),
        typeof(EnumConverter<RingPlanStatus>), typeof(EnumConverter<MovePhase>),
        typeof(EnumConverter<DeletionScope>), typeof(EnumConverter<DeletionState>),
    ])]
[JsonSerializable(typeof(BucketDocument))]
[JsonSerializable(typeof(DeletionsDocument))]
[JsonSerializable(typeof(BucketsDocument))]
[JsonSerializable(typeof(KeysDocument))]
[JsonSerializable(typeof(ClusterDocument))]
[JsonSerializable(typeof(NodesDocument))]
[JsonSerializable(typeof(DrainDocument))]
[JsonSerializable(typeof(RingView))]
[JsonSerializable(typeof(LocateDocument))]
[JsonSerializable(typeof(HealthDocument))]
[JsonSerializable(typeof(RepairStartedDocument))]
[JsonSerializable(typeof(RepairDocument))]
[JsonSerializable(typeof(ScrubDocument))]
[JsonSerializable(typeof(PaceDocument))]
[JsonSerializable(typeof(PauseDocument))]
[JsonSerializable(typeof(PlanDocument))]
[JsonSerializable(typeof(PlansDocument))]
[JsonSerializable(typeof(RecoveryView))]
[JsonSerializable(typeof(ReplicationView))]
[JsonSerializable(typeof(BatchReceipt))]
[JsonSerializable(typeof(VerifiedPage))]
[JsonSerializable(typeof(AccessKeyDocument))]
[JsonSerializable(typeof(AccessKeysDocument))]
[JsonSerializable(typeof(HotKeysDocument))]
[JsonSerializable(typeof(TopView))]
[JsonSerializable(typeof(AuditView))]
internal sealed partial class ApiJson : JsonSerializerContext;

/// <summary>Writes a value as the API spells it. The API only writes these documents, so reading is refused.</summary>
internal abstract class WritingConverter<T>(Action<Utf8JsonWriter, T> write) : JsonConverter<T>
{
    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        throw new NotSupportedException($"{typeof(T).Name} is only written.");

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => write(writer, value);
}

internal sealed class EnumConverter<T>() : WritingConverter<T>(static (json, value) => json.WriteStringValue(EnumText.Of(value)))
    where T : struct, Enum;

internal sealed class TtlConverter() : WritingConverter<TimeSpan>(static (json, ttl) => json.WriteStringValue(TtlText.Of(ttl)));

internal sealed class QuorumSizeConverter() : WritingConverter<QuorumSize>(static (json, size) =>
{
    if (size.Kind == QuorumKind.Count) json.WriteNumberValue(size.Count);
    else json.WriteStringValue(size.ToString());
});

/// <summary>Writes the JSON documents of the API.</summary>
internal static class JsonText
{
    /// <summary>Quotation marks and plus signs stay readable: the documents are sent as JSON, never inside a page.</summary>
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Answers 200 with a document.</summary>
    public static Task WriteAsync<T>(HttpContext context, T document, JsonTypeInfo<T> type)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, Options))
            JsonSerializer.Serialize(json, document, type);
        return SendAsync(context, body.WrittenMemory, "application/json");
    }

    /// <summary>Sends JSON that no cache may keep.</summary>
    public static async Task SendAsync(HttpContext context, ReadOnlyMemory<byte> body, string mediaType)
    {
        context.Response.Headers.ContentType = mediaType;
        context.Response.Headers.CacheControl = "no-store";
        context.Response.ContentLength = body.Length;
        context.Response.Headers.XContentTypeOptions = "nosniff";
        if (!HttpMethods.IsHead(context.Request.Method))
            await ResponseBody.WriteAsync(context, body);
    }
}

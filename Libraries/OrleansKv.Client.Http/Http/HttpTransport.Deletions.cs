using System.Net;
using System.Text.Json.Serialization;

namespace OrleansKv.Client.Http;

internal sealed partial class HttpTransport
{
    public async Task<KvDeletion> StartDeletionAsync(
        string address, string bucket, KvDeletionScope scope, string? prefix, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, TargetWriter.Deletions(address, bucket));
        var body = JsonSerializer.SerializeToUtf8Bytes(new NewDeletion(scope, prefix), DeletionJson.Default.NewDeletion);
        message.Content = new ByteArrayContent(body) { Headers = { ContentType = Json } };
        using var response = await SendAsync(message, cancellationToken);
        return response.StatusCode == HttpStatusCode.Accepted
            ? await ReadAsync(response, DeletionJson.Default.KvDeletion, cancellationToken)
            : throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
    }

    public async Task<ImmutableArray<KvDeletion>> ListDeletionsAsync(string address, string bucket, CancellationToken cancellationToken) =>
        [.. (await FetchAsync(TargetWriter.Deletions(address, bucket), DeletionJson.Default.DeletionList, cancellationToken)).Deletions];
}

internal sealed record NewDeletion(
    KvDeletionScope Scope, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Prefix);

internal sealed record DeletionList([property: JsonRequired] KvDeletion[] Deletions);

internal sealed class CamelCaseEnum<T>() : JsonStringEnumConverter<T>(JsonNamingPolicy.CamelCase) where T : struct, Enum;

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters = [typeof(CamelCaseEnum<KvDeletionScope>), typeof(CamelCaseEnum<KvDeletionState>)])]
[JsonSerializable(typeof(NewDeletion))]
[JsonSerializable(typeof(DeletionList))]
internal sealed partial class DeletionJson : JsonSerializerContext;

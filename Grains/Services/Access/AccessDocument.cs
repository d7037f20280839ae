using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Access;

namespace OrleansKv.Services.Access;

/// <summary>Access keys as a list in JSON, for restores and in stores from before the catalog.</summary>
internal static partial class AccessDocument
{
    public static ImmutableArray<byte> Write(ImmutableArray<AccessKey> keys) =>
        ImmutableCollectionsMarshal.AsImmutableArray(JsonSerializer.SerializeToUtf8Bytes([.. keys], AccessJson.Default.AccessKeyArray));

    /// <exception cref="JsonException">The bytes are not such a list.</exception>
    public static AccessKey[] Read(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, AccessJson.Default.AccessKeyArray)
        ?? throw new JsonException("The stored access keys are not readable.");

    [JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
    [JsonSerializable(typeof(AccessKey[]))]
    private sealed partial class AccessJson : JsonSerializerContext;
}

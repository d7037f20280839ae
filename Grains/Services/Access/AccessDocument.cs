using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Access;

/// <summary>The stored form of the access keys: a list in JSON.</summary>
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

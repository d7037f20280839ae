using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Coordination;

namespace OrleansKv.Client.Api;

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

using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Makes keys of ids in MongoDB's Extended JSON. The relaxed, canonical and legacy forms of an id give the same key.</summary>
internal static class MongoJson
{
    /// <summary>The field that identifies a document.</summary>
    public const string Id = "_id";

    /// <summary>The key for a typed value such as <c>{"$oid":"…"}</c>; null for any other object.</summary>
    public static string? KeyOf(JsonElement id)
    {
        if (Field(id, "$binary") is { ValueKind: not JsonValueKind.Undefined } binary)
        {
            return binary.ValueKind == JsonValueKind.Object
                ? KeyOfBinary(Field(binary, "base64"), Field(binary, "subType")) : KeyOfBinary(binary, Field(id, "$type"));
        }

        if (id.GetPropertyCount() != 1) return null;
        var only = id.EnumerateObject().First();
        return only.Name switch
        {
            "$oid" or "$uuid" => TextOf(only.Value)?.ToLowerInvariant(),
            "$numberInt" or "$numberLong" or "$numberDouble" or "$numberDecimal" or "$symbol" => TextOf(only.Value),
            "$date" => KeyOfDate(only.Value),
            "$timestamp" when (TextOf(Field(only.Value, "t")), TextOf(Field(only.Value, "i"))) is ({ } time, { } step) => $"{time}:{step}",
            _ => null,
        };
    }

    /// <summary>The key for an id of several fields: compact JSON without type wrappers. Null for a wrapper that makes no key.</summary>
    public static string? KeyOfCompound(JsonElement id) =>
        id.EnumerateObject().All(static field => field.Name.StartsWith('$') && field.Name != "$ref")
            ? null : Encoding.UTF8.GetString(DataConsole.JsonOf(json => Write(json, id)));

    /// <summary>A string or a number as text; null for anything else.</summary>
    public static string? TextOf(JsonElement value) =>
        value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null;

    private static void Write(Utf8JsonWriter json, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object when KeyOf(value) is { } text:
                var isNumber = value.EnumerateObject().First().Name.StartsWith("$number", StringComparison.Ordinal);
                if (isNumber && DynamoJson.Number().IsMatch(text)) json.WriteRawValue(text);
                else json.WriteStringValue(text);
                break;
            case JsonValueKind.Object:
                json.WriteStartObject();
                foreach (var field in value.EnumerateObject())
                {
                    json.WritePropertyName(field.Name);
                    Write(json, field.Value);
                }

                json.WriteEndObject();
                break;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (var element in value.EnumerateArray()) Write(json, element);
                json.WriteEndArray();
                break;
            default:
                value.WriteTo(json);
                break;
        }
    }

    /// <summary>Subtype 3 is a UUID too, but its byte order depends on the driver that wrote it.</summary>
    private static string? KeyOfBinary(JsonElement base64, JsonElement subtype) =>
        base64.ValueKind != JsonValueKind.String || !base64.TryGetBytesFromBase64(out var bytes) ? null
        : bytes.Length == 16 && TextOf(subtype) is "4" or "04" ? new Guid(bytes, bigEndian: true).ToString() : base64.GetString();

    private static string? KeyOfDate(JsonElement date)
    {
        var text = TextOf(date) ?? TextOf(Field(date, "$numberLong")) ?? "";
        if (!long.TryParse(text, CultureInfo.InvariantCulture, out var count))
            return FieldText.TryReadExpiry(text, out var time) && time < EntryValue.Never ? FieldText.OfExpiry(time.Value) : null;
        return count < DateTimeOffset.MinValue.ToUnixTimeMilliseconds() || count > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? text : FieldText.OfExpiry(DateTimeOffset.FromUnixTimeMilliseconds(count));
    }

    private static JsonElement Field(JsonElement value, string name) =>
        value.ValueKind == JsonValueKind.Object && value.TryGetProperty(name, out var field) ? field : default;
}

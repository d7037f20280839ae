namespace OrleansKv.Commands.Data.Files;

/// <summary>Turns DynamoDB's tagged attributes, such as <c>{"N":"5"}</c>, into plain JSON. Binary values stay in base64.</summary>
internal static partial class DynamoJson
{
    public const string Put = "PutRequest";
    public const string Delete = "DeleteRequest";

    /// <summary>Whether this is an object whose fields all have a type tag.</summary>
    public static bool IsItem(JsonElement item) => item.ValueKind == JsonValueKind.Object && item.GetPropertyCount() > 0
        && item.EnumerateObject().All(static field => IsAttribute(field.Value));

    /// <summary>Whether this is a value with a type tag.</summary>
    public static bool IsAttribute(JsonElement value) =>
        TagOf(value)?.Name is "S" or "N" or "B" or "BOOL" or "NULL" or "M" or "L" or "SS" or "NS" or "BS";

    /// <summary>Writes an item.</summary>
    /// <exception cref="JsonException">It is not in DynamoDB's format.</exception>
    public static void WriteItem(Utf8JsonWriter json, JsonElement item) => Write(json, "M", item);

    private static JsonProperty? TagOf(JsonElement attribute) =>
        attribute.ValueKind == JsonValueKind.Object && attribute.GetPropertyCount() == 1 ? attribute.EnumerateObject().First() : null;

    private static void WriteAttribute(Utf8JsonWriter json, JsonElement attribute)
    {
        var tag = TagOf(attribute) ?? throw new JsonException("a DynamoDB attribute must have one type, as in {\"S\":\"text\"}.");
        Write(json, tag.Name, tag.Value);
    }

    private static void Write(Utf8JsonWriter json, string type, JsonElement value)
    {
        switch (type, value.ValueKind)
        {
            case ("S" or "B", JsonValueKind.String) or ("BOOL", JsonValueKind.True or JsonValueKind.False) or ("N", JsonValueKind.Number):
                value.WriteTo(json);
                break;
            case ("N", JsonValueKind.String) when Number().IsMatch(value.GetString()!):
                // Up to 38 digits: no number type of .NET keeps them all.
                json.WriteRawValue(value.GetString()!);
                break;
            case ("NULL", _):
                json.WriteNullValue();
                break;
            case ("M", JsonValueKind.Object):
                json.WriteStartObject();
                foreach (var field in value.EnumerateObject())
                {
                    json.WritePropertyName(field.Name);
                    WriteAttribute(json, field.Value);
                }

                json.WriteEndObject();
                break;
            case ("L" or "SS" or "NS" or "BS", JsonValueKind.Array):
                json.WriteStartArray();
                foreach (var element in value.EnumerateArray())
                {
                    if (type == "L") WriteAttribute(json, element);
                    else Write(json, type[..1], element);
                }

                json.WriteEndArray();
                break;
            default:
                throw new JsonException($"a DynamoDB attribute of the type '{FieldText.Short(type)}' is not valid.");
        }
    }

    [GeneratedRegex(@"^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?\z")]
    internal static partial Regex Number();
}

using System.Text.Encodings.Web;
using OrleansKv.DataTypes;

namespace OrleansKv.Client.Http;

/// <summary>Operations as the HTTP API spells them.</summary>
internal static class OperationText
{
    /// <summary>Quotation marks and letters of all languages stay readable.</summary>
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The document of a post.</summary>
    public static ReadOnlyMemory<byte> Write(KvOperation operation)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, Options)) Write(json, operation);
        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    private static void Write(Utf8JsonWriter json, KvOperation operation)
    {
        json.WriteStartObject();
        switch (operation.Type)
        {
            case DataType.Counter:
                json.WriteNumber("increment", operation.Amount);
                break;
            case DataType.Register:
                json.WritePropertyName("assign");
                json.WriteRawValue(operation.Json!);
                break;
            case DataType.Set:
                WriteTexts(json, "add", operation.Added);
                WriteTexts(json, "remove", operation.Removed);
                break;
            default:
                json.WriteStartObject("update");
                foreach (var (name, inner) in operation.Fields)
                {
                    json.WritePropertyName(name);
                    if (inner is null) json.WriteNullValue();
                    else Write(json, inner);
                }
                json.WriteEndObject();
                if (!operation.Removed.IsEmpty) WriteTexts(json, "retype", operation.Removed);
                break;
        }
        json.WriteEndObject();
    }

    private static void WriteTexts(Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts) json.WriteStringValue(text);
        json.WriteEndArray();
    }
}

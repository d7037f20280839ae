using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace OrleansKv.DataTypes;

/// <summary>Values that merge by themselves, as JSON. What registers hold was checked when it was written.</summary>
public static class DataText
{
    /// <summary>The media type of a value.</summary>
    public const string MediaType = "application/json";

    /// <summary>The media type of the operation that makes a value.</summary>
    public const string OperationMediaType = "application/vnd.orleanskv.operation+json";

    /// <summary>Text stays as it is: it is for programs, and no page of a browser has it in it.</summary>
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>The value as readers see it: <c>5</c>, <c>"blue"</c>, <c>["a","b"]</c>, <c>{"visits":5,"tags":["a"]}</c>.</summary>
    public static byte[] ValueOf(DataValue value) => Write(value, WriteValue);

    /// <summary>
    /// The operation that makes the value where there is none: <c>{"increment":5}</c>,
    /// <c>{"update":{"visits":{"increment":5},"tags":{"add":["a"]}}}</c>. Unlike the value it tells the types of a map's fields.
    /// </summary>
    public static byte[] OperationOf(DataValue value) => Write(value, WriteOperation);

    private static byte[] Write(DataValue value, Action<Utf8JsonWriter, DataValue> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Options)) write(json, value);
        return bytes.WrittenSpan.ToArray();
    }

    private static void WriteValue(Utf8JsonWriter json, DataValue value)
    {
        switch (value.Type)
        {
            case DataType.Counter:
                json.WriteNumberValue(value.Number);
                break;
            case DataType.Register:
                json.WriteRawValue(value.Json!, skipInputValidation: true);
                break;
            case DataType.Set:
                json.WriteStartArray();
                foreach (var element in value.Elements) json.WriteStringValue(element);
                json.WriteEndArray();
                break;
            default:
                WriteFields(json, value.Fields, WriteValue);
                break;
        }
    }

    private static void WriteOperation(Utf8JsonWriter json, DataValue value)
    {
        json.WriteStartObject();
        json.WritePropertyName(value.Type switch
        {
            DataType.Counter => "increment",
            DataType.Register => "assign",
            DataType.Set => "add",
            _ => "update",
        });
        if (value.Type == DataType.Map) WriteFields(json, value.Fields, WriteOperation);
        else WriteValue(json, value);
        json.WriteEndObject();
    }

    private static void WriteFields(Utf8JsonWriter json, ImmutableArray<DataField> fields, Action<Utf8JsonWriter, DataValue> write)
    {
        json.WriteStartObject();
        foreach (var field in fields)
        {
            json.WritePropertyName(field.Name);
            write(json, field.Value);
        }
        json.WriteEndObject();
    }
}

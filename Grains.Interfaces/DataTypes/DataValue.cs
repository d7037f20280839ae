using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace OrleansKv.DataTypes;

/// <summary>A value that merges by itself, or that of a field of a map, as readers see it.</summary>
/// <param name="Type">What it is; the other members are those of this type.</param>
/// <param name="Number">A counter's number.</param>
/// <param name="Json">What a register holds, as JSON.</param>
/// <param name="Elements">A set's elements: one at least, each once, in ordinal order.</param>
/// <param name="Fields">A map's fields: one at least, each name once, in ordinal order.</param>
[GenerateSerializer, Immutable, Alias("kv.DataValue")]
public sealed record DataValue(
    [property: Id(0)] DataType Type,
    [property: Id(1)] long Number,
    [property: Id(2)] string? Json,
    [property: Id(3)] ImmutableArray<string> Elements,
    [property: Id(4)] ImmutableArray<DataField> Fields)
{
    /// <summary>When all that was read expires, in Unix milliseconds; null if some of it stays. Not set on the fields inside.</summary>
    [Id(5)]
    internal long? ExpiresAt { get; init; }

    /// <summary>A counter.</summary>
    public static DataValue Counter(long number) => new(DataType.Counter, number, null, [], []);

    /// <summary>A register.</summary>
    public static DataValue Register(string json) => new(DataType.Register, 0, json, [], []);

    /// <summary>A set.</summary>
    public static DataValue Set(ImmutableArray<string> elements) => new(DataType.Set, 0, null, elements, []);

    /// <summary>A map.</summary>
    public static DataValue Map(ImmutableArray<DataField> fields) => new(DataType.Map, 0, null, [], fields);
}

/// <summary>A field of a map.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Value">Its value.</param>
[GenerateSerializer, Immutable, Alias("kv.DataField")]
public sealed record DataField(
    [property: Id(0)] string Name,
    [property: Id(1)] DataValue Value);

/// <summary>Values that merge by themselves, as JSON. What registers hold was checked when it was written.</summary>
internal static class DataText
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

using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Silo.Data.Screen;

namespace OrleansKv.Silo.Data.Objects;

/// <summary>Keys and their values as JSON.</summary>
internal static class ObjectJson
{
    /// <summary>Writes what a read found.</summary>
    public static void Write(Utf8JsonWriter json, string bucket, string key, KvGetResult read)
    {
        json.WriteStartObject();
        json.WriteString("bucket", bucket);
        json.WriteString("key", key);
        json.WriteString("context", read.Context);
        json.WriteStartArray("values");
        foreach (var value in read.Siblings)
        {
            json.WriteStartObject();
            json.WriteString("id", Siblings.IdOf(value));
            WriteValue(json, value.Bytes);
            json.WriteString("contentType", value.ContentType);
            json.WriteString("lastModified", value.LastModified);
            if (value.ExpiresAt is { } expires) json.WriteString("expires", expires);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Writes what a write led to.</summary>
    public static void Write(Utf8JsonWriter json, string bucket, string key, KvWriteResult written)
    {
        json.WriteStartObject();
        json.WriteString("bucket", bucket);
        json.WriteString("key", key);
        json.WriteString("context", written.Context);
        json.WriteEndObject();
    }

    /// <summary>Writes what an operation led to: the value is JSON itself.</summary>
    public static void Write(Utf8JsonWriter json, string bucket, string key, KvUpdateResult changed)
    {
        json.WriteStartObject();
        json.WriteString("bucket", bucket);
        json.WriteString("key", key);
        json.WritePropertyName("value");
        if (changed.Json is { } value) json.WriteRawValue(value.Span);
        else json.WriteNullValue();
        json.WriteEndObject();
    }

    /// <summary>Writes a value: as text where it is text, and else in base64.</summary>
    public static void WriteValue(Utf8JsonWriter json, ReadOnlyMemory<byte> value)
    {
        if (ValueText.Of(value) is { } text) json.WriteString("value", text);
        else json.WriteBase64String("base64", value.Span);
    }
}

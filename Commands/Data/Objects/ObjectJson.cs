using OrleansKv.Client;
using OrleansKv.Client.Transport;
using OrleansKv.Commands.Data.Screen;

namespace OrleansKv.Commands.Data.Objects;

/// <summary>Keys and their values as JSON.</summary>
internal static class ObjectJson
{
    /// <summary>Writes what a read found.</summary>
    public static Action<Utf8JsonWriter> Of(string bucket, string key, KvGetResult read) => Of(bucket, key, read.Revision, json =>
    {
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
    });

    /// <summary>Writes what a write led to.</summary>
    public static Action<Utf8JsonWriter> Of(string bucket, string key, KvWriteResult written) =>
        Of(bucket, key, written.Revision, json => json.WriteString("context", written.Context));

    /// <summary>Writes what an operation led to: the value is JSON itself.</summary>
    public static Action<Utf8JsonWriter> Of(string bucket, string key, KvUpdateResult changed) => Of(bucket, key, changed.Revision, json =>
    {
        json.WritePropertyName("value");
        if (changed.Json is { } value) json.WriteRawValue(value.Span);
        else json.WriteNullValue();
        if (changed.ExpiresAt is { } expires) json.WriteString("expires", expires);
    });

    /// <summary>Writes what an operation of a transaction found or did.</summary>
    public static Action<Utf8JsonWriter> Of(TransactionStep op, StepResult done) => Of(op.Key.Bucket, op.Key.Key, done.Revision, json =>
    {
        if (op.Action == StepAction.Get) json.WriteBoolean("found", done.Value is not null);
        if (done.Number is { } number) json.WriteNumber("number", number);
        if (done.Value is not { } value) return;
        WriteValue(json, value.Bytes);
        json.WriteString("contentType", value.ContentType);
        if (value.ExpiresAt is { } expires) json.WriteString("expires", expires);
    });

    /// <summary>Writes a value: as text where it is text, and else in base64.</summary>
    public static void WriteValue(Utf8JsonWriter json, ReadOnlyMemory<byte> value)
    {
        if (ValueText.Of(value) is { } text) json.WriteString("value", text);
        else json.WriteBase64String("base64", value.Span);
    }

    private static Action<Utf8JsonWriter> Of(string bucket, string key, long? revision, Action<Utf8JsonWriter> writeFields) => json =>
    {
        json.WriteStartObject();
        json.WriteString("bucket", bucket);
        json.WriteString("key", key);
        if (revision is { } number) json.WriteNumber("revision", number);
        writeFields(json);
        json.WriteEndObject();
    };
}

using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client.Api;

/// <summary>Writes the JSON documents of the API.</summary>
internal static class JsonText
{
    /// <summary>Quotation marks and plus signs stay readable: the documents are sent as JSON, never inside a page.</summary>
    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Answers 200 with a document.</summary>
    public static Task WriteAsync<T>(HttpContext context, T document, JsonTypeInfo<T> type)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, Options))
            JsonSerializer.Serialize(json, document, type);
        return SendAsync(context, body.WrittenMemory, "application/json");
    }

    /// <summary>Sends JSON that no cache may keep.</summary>
    public static async Task SendAsync(HttpContext context, ReadOnlyMemory<byte> body, string mediaType)
    {
        context.Response.Headers.ContentType = mediaType;
        context.Response.Headers.CacheControl = "no-store";
        context.Response.ContentLength = body.Length;
        context.Response.Headers.XContentTypeOptions = "nosniff";
        if (!HttpMethods.IsHead(context.Request.Method))
            await context.Response.BodyWriter.WriteAsync(body, CancellationToken.None);
    }
}

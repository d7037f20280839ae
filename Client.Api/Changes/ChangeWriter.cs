using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Changes;
using OrleansKv.Client.Api.Listing;
using OrleansKv.Client.Api.Problems;

namespace OrleansKv.Client.Api.Changes;

/// <summary>Sends changes as a JSON document or as server-sent events, no faster than the client reads.</summary>
internal sealed class ChangeWriter(HttpContext context, bool withValues, TimeProvider time, CancellationToken ended)
{
    public const string EventStream = "text/event-stream";

    private const int FlushBytes = 16_384;
    private const int ShortId = 256;

    /// <summary>A client that reads nothing for so long is disconnected, which frees its page.</summary>
    private static readonly TimeSpan Stall = TimeSpan.FromMinutes(2);

    private long _unflushed;

    private PipeWriter Body => context.Response.BodyWriter;

    /// <summary>Sets the headers. False if the request wants no body.</summary>
    public bool Begin(string mediaType)
    {
        var headers = context.Response.Headers;
        (headers.ContentType, headers.CacheControl, headers.XContentTypeOptions) = (mediaType, "no-store", "nosniff");
        return !HttpMethods.IsHead(context.Request.Method);
    }

    public async Task WriteDocumentAsync(ChangePage page)
    {
        if (!Begin("application/json")) return;
        Write("{\"changes\":[");
        for (var index = 0; index < page.Changes.Length; index++)
        {
            if (index > 0) Body.Write(","u8);
            Write(page.Changes[index]);
            if (_unflushed >= FlushBytes) await FlushAsync();
        }
        Write($"],\"next\":\"{JsonEncodedText.Encode(page.Next!)}\",\"more\":{(page.More ? "true" : "false")}}}");
        await FlushAsync();
    }

    /// <summary>
    /// Only the last event of a page has the page's cursor as its id, so a client that is cut off earlier gets the page again. The others
    /// have the cursor before the page. An id stays in force, so a long one is sent only once.
    /// </summary>
    public async Task WriteEventsAsync(ChangePage page, string? since)
    {
        if (page.Changes.IsEmpty) Write($": heartbeat\nid: {page.Next}\n\n");
        for (var index = 0; index < page.Changes.Length; index++)
        {
            if (index == page.Changes.Length - 1) Write($"id: {page.Next}\n");
            else if (since is not null && IsId(since) && (index == 0 || since.Length <= ShortId)) Write($"id: {since}\n");
            Body.Write("data: "u8);
            Write(page.Changes[index]);
            Body.Write("\n\n"u8);
            if (_unflushed >= FlushBytes) await FlushAsync();
        }
        await FlushAsync();
    }

    public Task WriteErrorEventAsync(ProblemKind kind, string detail)
    {
        Body.Write("event: error\ndata: "u8);
        using (var json = new Utf8JsonWriter(Body, JsonText.Options)) ProblemWriter.WriteJson(json, context, kind, detail, null);
        Body.Write("\n\n"u8);
        return FlushAsync();
    }

    /// <summary>It may be the client's own text, and decoders of base64 skip line breaks.</summary>
    public static bool IsId(string since) => since != ChangesRequest.Now && !since.AsSpan().ContainsAnyExceptInRange('!', '~');

    private void Write(string text) => Encoding.UTF8.GetBytes(text, Body);

    private void Write(Change change)
    {
        using var json = new Utf8JsonWriter(Body, JsonText.Options);
        json.WriteStartObject();
        json.WriteString("key", change.Key);
        json.WriteBoolean("deleted", change.IsDeleted);
        if (change.Error is { } error) KeyStream.WriteProblem(json, error);
        else if (withValues && !change.IsDeleted) KeyStream.WriteVersions(json, change.Versions);
        json.WriteEndObject();
        _unflushed += json.BytesCommitted + json.BytesPending;
    }

    private async Task FlushAsync()
    {
        _unflushed = 0;
        var flush = Body.FlushAsync(context.RequestAborted).AsTask();
        try
        {
            await flush.WaitAsync(Stall, time, ended);
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            // An orderly end would wait for the client to read what is buffered.
            context.Abort();
            await ((Task)flush).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw new ConnectionResetException("The client does not read.", exception);
        }
    }
}

using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using OrleansKv.Admission.Gate;
using OrleansKv.Client.Api.Access;
using OrleansKv.Client.Api.Cluster;
using OrleansKv.Client.Api.Coordinators;
using OrleansKv.Client.Api.Objects;
using OrleansKv.Client.Api.Problems;
using OrleansKv.Client.Api.Routing;
using OrleansKv.Coordination;
using OrleansKv.DataTypes;
using OrleansKv.Listing;
using OrleansKv.Versioning;

namespace OrleansKv.Client.Api.Listing;

/// <summary>
/// Answers with all keys of a bucket, a line of JSON each. It reads the next page while the client takes this one, and no more before that
/// is done. When the cluster does not answer for too long, the connection is broken off: an end would say that these were all keys. Values
/// that nobody can read are passed over, and their keys named at the end.
/// </summary>
internal sealed class KeyStream(ICoordinators coordinators, FrontDoorAdmission admission, ClientLimits limits, ProblemWriter problems,
    ApiOptions options, TimeProvider time)
{
    /// <summary>Lines of JSON.</summary>
    public const string MediaType = "application/x-ndjson";

    /// <summary>How long a page is tried for once the answer has begun: longer than the cluster takes to go on without a node.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>
    /// So many values are read at once where each is wanted as an operation: the list itself has them as readers see them.
    /// </summary>
    private const int OperationsAtOnce = 32;

    /// <summary>The most keys that are remembered to be named at the end.</summary>
    private const int MostUnread = 1_000;

    /// <summary>How often it is looked whether other requests have let go of enough bytes.</summary>
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);

    /// <summary>Writes the status and the lines, or a problem.</summary>
    public async Task WriteAsync(HttpContext context, string bucket, ListQuery query)
    {
        var request = query.RequestFor(bucket);
        var page = await GetAsync(request, query, context.RequestAborted);
        context.Response.Headers.Vary = "Accept";
        if (page.Error is not null)
        {
            await problems.WriteAsync(context, page.Error);
            return;
        }

        context.Response.Headers.ContentType = MediaType;
        context.Response.Headers.CacheControl = "no-store";
        BrowserGuard.Sandbox(context.Response);
        if (HttpMethods.IsHead(context.Request.Method))
            return;
        var unread = page.Unread.ToList();
        while (page.Next is not null)
        {
            var next = GetInTurnAsync(context, page, request with { After = page.Next }, query);
            await Task.WhenAll(next, WriteAsync(context, page, query.WithValues == true));
            page = await next;
            unread.AddRange(page.Unread);
            if (unread.Count > MostUnread)
                throw new ClusterUnavailableException(
                    $"A list of keys could not be completed: more than {MostUnread} values cannot be read.", null);
        }
        Charge(context, page);
        await WriteAsync(context, page, query.WithValues == true);
        await WriteLinesAsync(context, unread, WriteUnread);
    }

    /// <summary>Writes one page as a JSON document. Its entries have the form of a stream's lines.</summary>
    public async Task WritePageAsync(HttpContext context, string bucket, ListQuery query)
    {
        var page = await GetAsync(query.RequestFor(bucket), query, context.RequestAborted);
        context.Response.Headers.Vary = "Accept";
        if (page.Error is not null)
        {
            await problems.WriteAsync(context, page.Error);
            return;
        }

        DoorQueue.TicketOf(context)?.Charge(rows: page.Keys.Length);
        var bytes = page.Keys.Sum(static listed => listed.ValueBytes());
        using var room = await WaitForRoomAsync(context, bytes);
        limits.Spend(context.Features.Get<ClientBudget>(), bytes);
        // Room for the values in base64, and for keys of a usual length.
        var body = new ArrayBufferWriter<byte>(checked((int)(bytes * 4 / 3)) + (128 * (page.Keys.Length + 4)));
        using (var json = new Utf8JsonWriter(body, JsonText.Options))
        {
            json.WriteStartObject();
            json.WriteStartArray("keys");
            foreach (var listed in page.Keys) json.WriteStringValue(listed.Key);
            foreach (var unread in page.Unread) json.WriteStringValue(unread.Key);
            json.WriteEndArray();
            json.WriteStartArray("entries");
            foreach (var listed in page.Keys) WriteKey(json, listed, withValues: true);
            foreach (var unread in page.Unread) WriteUnread(json, unread);
            json.WriteEndArray();
            json.WriteString("next", page.Next);
            json.WriteEndObject();
        }
        await JsonText.SendAsync(context, body.WrittenMemory, "application/json");
    }

    private static void Charge(HttpContext context, StreamPage page) =>
        DoorQueue.TicketOf(context)?.Charge(page.Keys.Sum(static listed => listed.ValueBytes()), rows: page.Keys.Length);

    /// <summary>Each page waits for admission like a request of its own.</summary>
    private async Task<StreamPage> GetInTurnAsync(HttpContext context, StreamPage before, KeyListRequest request, ListQuery query)
    {
        Charge(context, before);
        // After a wait this runs beside the writer of the page before, which alone may use the context.
        var aborted = context.RequestAborted;
        if (DoorQueue.TicketOf(context) is { } ticket) await ticket.AgainAsync(aborted);
        return await GetInTimeAsync(request, query, aborted);
    }

    /// <summary>Tries again until there is a page.</summary>
    /// <exception cref="ClusterUnavailableException">There was none for too long.</exception>
    private async Task<StreamPage> GetInTimeAsync(KeyListRequest request, ListQuery query, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        while (true)
        {
            Exception? failure = null;
            RequestError? error = null;
            try
            {
                var page = await GetAsync(request, query, cancellationToken);
                if (page.Error is null)
                    return page;
                error = page.Error;
            }
            catch (Exception exception) when (exception is OrleansException or TimeoutException or ClusterUnavailableException)
            {
                failure = exception;
            }
            if (time.GetElapsedTime(started) > Patience)
                throw new ClusterUnavailableException(
                    $"A list of keys could not be completed: {error?.Detail ?? failure!.Message}", failure);
            await Task.Delay(TimeSpan.FromSeconds(options.RetryAfterSeconds), time, cancellationToken);
        }
    }

    private async Task<StreamPage> GetAsync(KeyListRequest request, ListQuery query, CancellationToken cancellationToken)
    {
        if (query.AsOperations)
            return await GetOperationsAsync(request with { Limit = OperationsAtOnce }, cancellationToken);
        if (query.WithValues != true)
        {
            var names = await coordinators.AskAsync(
                (IListingGrain lists, CancellationToken token) => lists.ListKeysAsync(request, token), cancellationToken);
            return new StreamPage(names.Error, [.. names.Names.Select(static name => new ListedKey(name, []))], [], names.Next);
        }
        var page = await coordinators.AskAsync(
            (IListingGrain lists, CancellationToken token) => lists.ListValuesAsync(request, token), cancellationToken);
        // The list goes on behind a value that cannot be read.
        return page is { Error: { } error, Next: not null }
            ? new StreamPage(null, [], [.. page.Keys.Select(listed => new UnreadKey(listed.Key, error))], page.Next)
            : new StreamPage(page.Error, page.Keys, [], page.Next);
    }

    private async Task<StreamPage> GetOperationsAsync(KeyListRequest request, CancellationToken cancellationToken)
    {
        var page = await coordinators.AskAsync(
            (IListingGrain lists, CancellationToken token) => lists.ListKeysAsync(request, token), cancellationToken);
        var reads = await Task.WhenAll(page.Names.Select(name => coordinators.AskAsync(
            (IDataGrain data, CancellationToken token) => data.ReadAsync(new DataRead((request.Bucket, name)), token),
            cancellationToken).AsTask()));
        if ((page.Error ?? reads.FirstOrDefault(static read => read.Error?.IsOfValue() == false)?.Error) is { } error)
            return StreamPage.Failed(error);
        var (keys, unread) = (ImmutableArray.CreateBuilder<ListedKey>(), ImmutableArray.CreateBuilder<UnreadKey>());
        foreach (var (name, read) in page.Names.Zip(reads))
        {
            if (read.Error is { } reason)
                unread.Add(new UnreadKey(name, reason));
            // It may be gone since it was listed.
            else if (read.Value is { } value)
                keys.Add(new ListedKey(name, [OperationOf(value)]));
        }
        return new StreamPage(null, keys.DrainToImmutable(), unread.DrainToImmutable(), page.Next);

        static ValueContent OperationOf(DataValue value) =>
            new([.. DataText.OperationOf(value)], DataText.OperationMediaType, Checksum: 0, IsTombstone: false, value.ExpiresAt);
    }

    /// <summary>A client that is slow to read has the values held until then.</summary>
    private async Task WriteAsync(HttpContext context, StreamPage page, bool withValues)
    {
        var bytes = page.Keys.Sum(static listed => listed.ValueBytes());
        using var room = await WaitForRoomAsync(context, bytes);
        try
        {
            await WriteLinesAsync(context, page.Keys, (json, listed) => WriteKey(json, listed, withValues));
        }
        finally
        {
            limits.Spend(context.Features.Get<ClientBudget>(), bytes);
        }
    }

    private async ValueTask<IDisposable?> WaitForRoomAsync(HttpContext context, long bytes)
    {
        var started = time.GetTimestamp();
        while (true)
        {
            if (admission.TryReserveAnswer(context, bytes, out var download)) return download;
            if (time.GetElapsedTime(started) > Patience)
            {
                throw new ClusterUnavailableException(
                    "A list of keys could not be completed: requests hold as many bytes as they may.", null);
            }

            await Task.Delay(Look, time, context.RequestAborted);
        }
    }

    private static async Task WriteLinesAsync<T>(HttpContext context, IEnumerable<T> lines, Action<Utf8JsonWriter, T> write)
    {
        var writer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(writer, JsonText.Options);
        foreach (var line in lines)
        {
            write(json, line);
            json.Flush();
            json.Reset();
            writer.Write("\n"u8);
            if (writer.WrittenCount < ResponseBody.PieceBytes) continue;
            await ResponseBody.WriteAsync(context, writer.WrittenMemory);
            writer.ResetWrittenCount();
        }
        await ResponseBody.WriteAsync(context, writer.WrittenMemory);
        context.RequestAborted.ThrowIfCancellationRequested();
    }

    private static void WriteUnread(Utf8JsonWriter json, UnreadKey unread)
    {
        json.WriteStartObject();
        json.WriteString("key", unread.Key);
        WriteProblem(json, unread.Reason);
        json.WriteEndObject();
    }

    private static void WriteKey(Utf8JsonWriter json, ListedKey listed, bool withValues)
    {
        json.WriteStartObject();
        json.WriteString("key", listed.Key);
        if (withValues) WriteVersions(json, listed.Versions);
        json.WriteEndObject();
    }

    internal static void WriteProblem(Utf8JsonWriter json, RequestError reason)
    {
        json.WriteStartObject("problem");
        json.WriteString("code", ProblemKind.Of(reason.Code).Code);
        json.WriteString("detail", reason.Detail);
        json.WriteEndObject();
    }

    internal static void WriteVersions(Utf8JsonWriter json, ImmutableArray<ValueContent> versions)
    {
        json.WriteStartArray("versions");
        foreach (var version in versions)
        {
            json.WriteStartObject();
            json.WriteBase64String("value", version.Value.AsSpan());
            if (version.ContentType is { } type)
                json.WriteString("contentType", type);
            if (version.ExpiresAt is { } expiry)
                json.WriteString("expires", ObjectEndpoints.ExpiryText(expiry));
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }
}

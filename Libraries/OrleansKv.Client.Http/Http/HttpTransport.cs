using System.Net;
using System.Net.Http.Headers;
using OrleansKv.Client.Http.Documents;
using OrleansKv.Client.Routing;
using OrleansKv.Client.Transport;
using OrleansKv.Client.Trips;
using OrleansKv.Coordination;
using OrleansKv.Replicas;
using OrleansKv.Security;

namespace OrleansKv.Client.Http;

/// <summary>Speaks the HTTP API of docs/reference/http-api.md. An address is a base address without a slash at its end.</summary>
internal sealed partial class HttpTransport : IKvTransport
{
    private const string ContextHeader = "X-Kv-Context";
    private const string ExpiresHeader = "X-Kv-Expires";
    private const string ReadAtHeader = "X-Kv-Read-At";
    private const string RingVersionHeader = "X-Kv-Ring-Version";
    private const string RevisionHeader = "X-Kv-Revision";
    private const string IdHeader = "Idempotency-Key";
    private const string FirstAttemptHeader = "X-Kv-First-Attempt";
    private const string KeyNotFound = "key-not-found";
    private static readonly Uri DefaultEndpoint = new("http://127.0.0.1:8080");
    private static readonly MediaTypeHeaderValue Json = new("application/json");

    private readonly HttpClient _http;
    private readonly Dictionary<string, string> _nodes;
    private readonly string? _template;
    private volatile EndpointNodes? _learned;

    public HttpTransport(KvClientOptions options)
    {
        ServiceNames.Check(options);
        if (options.Resolver is { } resolver) _services = new ServiceNames([.. options.Endpoints], resolver);
        var handler = HandlerOf(options);
        _http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        _keyless = new HttpClient(handler, disposeHandler: false) { Timeout = Timeout.InfiniteTimeSpan };
        _lines = new Lines(_http, options);
        if (options.AccessKey is { } key)
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", key);
        _nodes = options.NodeUrls.ToDictionary(static pair => pair.Key, static pair => AddressOf(pair.Value), StringComparer.Ordinal);
        _template = options.NodeUrlTemplate;
        Endpoints = [.. (options.Endpoints, options.NodeUrls) switch
        {
            ({ Count: > 0 } endpoints, _) => endpoints.Select(AddressOf),
            (_, { Count: > 0 }) => _nodes.Values.Order(StringComparer.Ordinal),
            _ => [AddressOf(DefaultEndpoint)],
        }];
        if (!KnowsNodes && Endpoints.Length > 1) _learned = new EndpointNodes(Endpoints);
    }

    public bool KnowsNodes => _nodes.Count > 0 || _template is not null || _learned is { IsEmpty: false };

    public bool LearnsNodes => _learned is not null;

    public ImmutableArray<string> Endpoints { get; private set; }

    public string? AddressOf(string node)
    {
        if (_learned is not null)
            return _learned.AddressOf(node);
        if (_nodes.TryGetValue(node, out var address))
            return address;
        return _template is not null && Uri.TryCreate(_template.Replace("{node}", Uri.EscapeDataString(node), StringComparison.Ordinal), UriKind.Absolute, out var url) ? AddressOf(url) : null;
    }

    public async Task<KvGetResult> GetAsync(string address, ObjectKey key, KvGetOptions options, CancellationToken cancellationToken)
    {
        var target = TargetWriter.Object(address, key, 'r', options.R, options.Timeout, options.Sloppy, part: options);
        using var message = new HttpRequestMessage(HttpMethod.Get, target);
        var company = _lines.HasLargeReads(key.Bucket) ? Company.None : options.IsOneOfMany ? Company.Expected : Company.IfBusy;
        using var response = await SendAsync(message, new KeyCall(address, default, company), cancellationToken);
        _lines.NoteRead(key.Bucket, response.Content.Headers.ContentLength ?? 0);
        var ring = RingVersionOf(response);
        var context = HeaderOf(response.Headers, ContextHeader);
        switch (response.StatusCode)
        {
            case HttpStatusCode.OK:
                return new KvGetResult([await ValueOfAsync(response, cancellationToken)], context, ETagOf(response))
                {
                    RingVersion = ring,
                    ReadAt = TimeOf(response, ReadAtHeader),
                    Revision = RevisionOf(response),
                };
            case HttpStatusCode.MultipleChoices:
                var document = await ReadAsync(response, ClientJson.Default.SiblingsDocument, cancellationToken);
                return new KvGetResult([.. document.Siblings.Select(ValueOf)], context, ETagOf(response)) { RingVersion = ring, ReadAt = TimeOf(response, ReadAtHeader) };
        }
        var error = await HttpErrors.ReadAsync(response, ring, cancellationToken);
        return error.Code == KeyNotFound ? new KvGetResult([], context, null) { RingVersion = ring } : throw error;
    }

    public async Task<KvWriteResult> PutAsync(string address, ObjectKey key, ImmutableArray<byte> value, KvPutOptions options, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Put, TargetWriter.Object(address, key, 'w', options.W, options.Timeout, options.Sloppy, options.Ttl));
        message.Content = new ReadOnlyMemoryContent(value.AsMemory());
        if (options.ContentType is { } type)
            Add(message.Content.Headers, "Content-Type", type);
        if (options.IsKeyNew) Add(message.Headers, FirstAttemptHeader, "true");
        var call = KeyCall.Write(address, value.AsMemory());
        return await WriteAsync(message, call, options.Context, options.Condition, options.IdempotencyKey, cancellationToken);
    }

    public async Task<KvWriteResult> DeleteAsync(string address, ObjectKey key, KvDeleteOptions options, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Delete, TargetWriter.Object(address, key, 'w', options.W, options.Timeout, options.Sloppy));
        if (options.IsKeyNew) Add(message.Headers, FirstAttemptHeader, "true");
        var call = KeyCall.Write(address);
        return await WriteAsync(message, call, options.Context, options.Condition, options.IdempotencyKey, cancellationToken);
    }

    public async Task<KvWriteResult?> TouchAsync(string address, ObjectKey key, TimeSpan ttl, KvTouchOptions options, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, TargetWriter.Touch(address, key, ttl, options));
        try
        {
            return await WriteAsync(message, KeyCall.Write(address), null, null, options.IdempotencyKey, cancellationToken);
        }
        catch (KvException exception) when (exception.Code == KeyNotFound)
        {
            return null;
        }
    }

    public async Task<KvUpdateResult> UpdateAsync(
        string address, ObjectKey key, KvOperation operation, KvUpdateOptions options, CancellationToken cancellationToken)
    {
        var target = TargetWriter.Object(
            address, key, 'w', options.W, options.Timeout, options.Sloppy, options.Ttl, withValue: options.ReturnValue);
        using var message = new HttpRequestMessage(HttpMethod.Post, target);
        var body = OperationText.Write(operation);
        message.Content = new ReadOnlyMemoryContent(body) { Headers = { ContentType = Json } };
        Add(message.Headers, IdHeader, options.Id!);
        if (options.IsKeyNew) Add(message.Headers, FirstAttemptHeader, "true");
        using var response = await SendAsync(message, KeyCall.Write(address, body), cancellationToken);
        var ring = RingVersionOf(response);
        return response.StatusCode switch
        {
            HttpStatusCode.OK => new KvUpdateResult(await response.Content.ReadAsByteArrayAsync(cancellationToken))
            {
                RingVersion = ring,
                Revision = RevisionOf(response),
                ExpiresAt = TimeOf(response, ExpiresHeader),
            },
            HttpStatusCode.NoContent => new KvUpdateResult { RingVersion = ring },
            _ => throw await HttpErrors.ReadAsync(response, ring, cancellationToken),
        };
    }

    public async Task<BucketProperties> GetBucketAsync(string address, string bucket, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Get, TargetWriter.Bucket(address, bucket));
        return await BucketAsync(message, cancellationToken);
    }

    public async Task<BucketProperties> PutBucketAsync(string address, string bucket, BucketProperties properties, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Put, TargetWriter.Bucket(address, bucket, properties));
        message.Content = new ByteArrayContent(BucketText.Write(properties)) { Headers = { ContentType = Json } };
        if (properties.KeepsConflictUnderKeys) message.Headers.Add("X-Kv-Keep-Conflict", "if-keys");
        return await BucketAsync(message, cancellationToken);
    }

    public async Task<BucketProperties> PatchBucketAsync(
        string address, string bucket, BucketChange change, CancellationToken cancellationToken)
    {
        using var message = new HttpRequestMessage(HttpMethod.Patch, TargetWriter.Bucket(address, bucket, change.Values));
        message.Content = new ByteArrayContent(BucketText.Write(change)) { Headers = { ContentType = Json } };
        if (change.Values.KeepsConflictUnderKeys) message.Headers.Add("X-Kv-Keep-Conflict", "if-keys");
        foreach (var tag in change.IfMatch ?? []) Add(message.Headers, "If-Match", $"\"{tag}\"");
        return await BucketAsync(message, cancellationToken);
    }

    public async Task<ListPage> ListBucketsAsync(string address, string? after, CancellationToken cancellationToken)
    {
        var document = await FetchAsync(TargetWriter.Buckets(address, after), ClientJson.Default.BucketsDocument, cancellationToken);
        return new ListPage([.. document.Buckets], document.Next);
    }

    public Task<KvBucketUsage> GetUsageAsync(string address, string bucket, CancellationToken cancellationToken) =>
        FetchAsync(TargetWriter.Usage(address, bucket), ClientJson.Default.KvBucketUsage, cancellationToken);

    public async Task<KvPage<KvBucketUsage>> ListUsageAsync(string address, string? after, CancellationToken cancellationToken)
    {
        var page = await FetchAsync(TargetWriter.Buckets(address, after, "true"), ClientJson.Default.UsageDocument, cancellationToken);
        return new(page.Usage, page.Next);
    }

    public async Task<ListPage> ListKeysAsync(string address, string bucket, KvListOptions options, string? after, CancellationToken cancellationToken)
    {
        var document = await FetchAsync(TargetWriter.Keys(address, bucket, options, after), ClientJson.Default.KeysDocument, cancellationToken);
        return new ListPage([.. document.Keys], document.Next);
    }

    public async Task<RingTable> GetRingAsync(string address, CancellationToken cancellationToken)
    {
        var ring = await FetchAsync(TargetWriter.Ring(address), ClientJson.Default.RingDocument, cancellationToken);
        var advertised = from member in ring.Members ?? []
                         where member is { Url: not null, NodeId: not null }
                         select new AdvertisedNode(member.Node, member.Url!.TrimEnd('/'), member.NodeId!);
        return RingTable.Of(
            ring.Version, ring.N, [.. ring.Ranges.Select(static range => range.PreferenceList.ToImmutableArray())], advertised);
    }

    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _keyless.Dispose();
        _http.Dispose();
        return default;
    }

    private async Task<T> FetchAsync<T>(Uri target, JsonTypeInfo<T> type, CancellationToken cancellationToken) where T : class
    {
        using var message = new HttpRequestMessage(HttpMethod.Get, target);
        using var response = await SendAsync(message, cancellationToken);
        return response.StatusCode == HttpStatusCode.OK
            ? await ReadAsync(response, type, cancellationToken)
            : throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
    }

    private async Task<BucketProperties> BucketAsync(HttpRequestMessage message, CancellationToken cancellationToken)
    {
        using var response = await SendAsync(message, cancellationToken);
        if (response.StatusCode != HttpStatusCode.OK)
            throw await HttpErrors.ReadAsync(response, 0, cancellationToken);
        try
        {
            return BucketText.Read(await ReadAsync(response, ClientJson.Default.BucketDocument, cancellationToken));
        }
        catch (JsonException exception)
        {
            throw KvErrors.Internal(exception.Message, exception);
        }
    }

    private async Task<KvWriteResult> WriteAsync(
        HttpRequestMessage message, KeyCall call, string? context, KvCondition? condition, string? id, CancellationToken cancellationToken)
    {
        // After a broken connection, the handler resends a request that has no body. That would hide an attempt that may have been done.
        message.Content ??= new ByteArrayContent([]);
        if (id is not null)
            Add(message.Headers, IdHeader, id);
        if (context is not null)
            Add(message.Headers, ContextHeader, context);
        if (condition is { MustBeAbsent: true })
            Add(message.Headers, "If-None-Match", "*");
        if (condition is { ETags.IsEmpty: false })
            Add(message.Headers, "If-Match", condition.ETags is ["*"] ? "*" : string.Join(", ", condition.ETags.Select(static etag => $"\"{etag}\"")));
        using var response = await SendAsync(message, call, cancellationToken);
        var ring = RingVersionOf(response);
        return response.StatusCode == HttpStatusCode.NoContent
            ? new KvWriteResult(HeaderOf(response.Headers, ContextHeader), ETagOf(response))
            {
                RingVersion = ring,
                Revision = RevisionOf(response),
            }
            : throw await HttpErrors.ReadAsync(response, ring, cancellationToken);
    }

    private static async Task<T> ReadAsync<T>(HttpResponseMessage response, JsonTypeInfo<T> type, CancellationToken cancellationToken) where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(await response.Content.ReadAsByteArrayAsync(cancellationToken), type)
                ?? throw KvErrors.Internal("The server's answer has no document.", null);
        }
        catch (JsonException exception)
        {
            throw KvErrors.Internal($"The server's answer is not the document that it should be: {exception.Message}", exception);
        }
    }

    private static async Task<KvValue> ValueOfAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        var headers = response.Content.Headers;
        var bytes = (response.Content as ReceivedContent)?.Bytes ?? await response.Content.ReadAsByteArrayAsync(cancellationToken);
        var type = HeaderOf(headers, "Content-Type") ?? KvValue.DefaultContentType;
        return new KvValue(bytes, type, headers.LastModified ?? DateTimeOffset.UnixEpoch, TimeOf(response, ExpiresHeader))
        {
            WrittenAt = TimeOf(response, "X-Kv-Written-At"),
        };
    }

    private static DateTimeOffset? TimeOf(HttpResponseMessage response, string header) =>
        HeaderOf(response.Headers, header) is { } text ? DateTimeOffset.Parse(text, CultureInfo.InvariantCulture) : null;

    private static KvValue ValueOf(SiblingDocument sibling) => new(
        sibling.Value, sibling.ContentType, DateTimeOffset.FromUnixTimeSeconds(sibling.LastModified.ToUnixTimeSeconds()), sibling.Expires)
    {
        WrittenAt = sibling.LastModified,
    };

    private static string? ETagOf(HttpResponseMessage response) => HeaderOf(response.Headers, "ETag")?.Trim('"');

    private static long RingVersionOf(HttpResponseMessage response) => NumberOf(response, RingVersionHeader) ?? 0;

    private static long? RevisionOf(HttpResponseMessage response) => NumberOf(response, RevisionHeader);

    private static long? NumberOf(HttpResponseMessage response, string header) =>
        long.TryParse(HeaderOf(response.Headers, header), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>As it was sent: a parsed media type would lose what it does not know.</summary>
    private static string? HeaderOf(HttpHeaders headers, string name) => headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : null;

    /// <summary>A header that were silently left out would make another write of it.</summary>
    private static void Add(HttpHeaders headers, string name, string value)
    {
        if (!headers.TryAddWithoutValidation(name, value))
            throw KvErrors.Invalid($"The header {name} cannot have this value.");
    }

    private static string AddressOf(Uri url) => url.GetLeftPart(UriPartial.Path).TrimEnd('/');

    private static HttpMessageHandler HandlerOf(KvClientOptions options)
    {
        var handler = options.CreateHttpHandler?.Invoke() ?? DefaultHandler(options);
        try
        {
            return options.ReadRoute().Apply(handler);
        }
        catch (InvalidOperationException exception)
        {
            throw new ArgumentException(
                "KvClientOptions.CreateHttpHandler must return a new handler, or one that sets Proxy or has UseProxy off.", exception);
        }
    }

    private static SocketsHttpHandler DefaultHandler(KvClientOptions options) => new()
    {
        SslOptions = AuthorityFile.ForHttps(options.AuthorityFile, "KvClientOptions.AuthorityFile"),
        // 300 is an answer, and cookies are nothing that a store gives.
        AllowAutoRedirect = false,
        UseCookies = false,
        // The handler would make spans of its own, with the address in them, and so the key.
        ActivityHeadersPropagator = null,
        ConnectTimeout = options.ConnectTimeout,
        // Names of nodes may come to mean other addresses.
        PooledConnectionLifetime = TimeSpan.FromMinutes(5),
    };
}

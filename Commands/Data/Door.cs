using System.Net.Http.Headers;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.Client;
using OrleansKv.Security;

namespace OrleansKv.Commands.Data;

/// <summary>A front door that a command talks to.</summary>
/// <param name="Url">Its address.</param>
/// <param name="Authority">The file with the authority whose certificates are taken; null: those that this machine trusts.</param>
/// <param name="Key">The access key that goes with each request; null: none.</param>
internal sealed record Door(Uri Url, string? Authority = null, string? Key = null)
{
    /// <summary>The port on this machine, unless another one is named.</summary>
    public const int UsualPort = 8080;

    private bool IsLocal => Url is { Scheme: "http", Host: "127.0.0.1", AbsolutePath: "/" };

    public HttpRoute Route { get; init; } = HttpRoute.Direct;

    /// <summary>How people are told which it is.</summary>
    public string Place => (IsLocal ? $"port {Url.Port}" : Url.ToString()) + Route.Through;

    /// <summary>What a command line says to name it, with a space in front; nothing where it need not.</summary>
    public string Arguments =>
        !IsLocal ? $" --url {Url}"
        : Url.Port == UsualPort && string.IsNullOrEmpty(Environment.GetEnvironmentVariable(ClusterUrl.Variable)) ? ""
        : string.Create(CultureInfo.InvariantCulture, $" --port {Url.Port}");

    /// <summary>The one at a port of this machine.</summary>
    public static Door OnPort(int port) => new(new Uri($"http://127.0.0.1:{port}"));

    /// <summary>Makes a client whose requests begin at this address, and have the key.</summary>
    public HttpClient Connect()
    {
        var http = new HttpClient(CreateHandler())
        {
            BaseAddress = new Uri($"{Url.GetLeftPart(UriPartial.Path).TrimEnd('/')}/"),
            MaxResponseContentBufferSize = Cluster.MostValueMiB << 20,
        };
        if (Key is not null) http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", Key);
        return http;
    }

    /// <summary>Runs requests with a client of their own.</summary>
    /// <exception cref="CommandException">There was no answer.</exception>
    public async Task UseAsync(Func<HttpClient, Task> run, CancellationToken cancellationToken)
    {
        using var http = Connect();
        try
        {
            await run(http);
        }
        catch (Exception exception) when (exception is HttpRequestException or JsonException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new CommandException(exception is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError }
                ? $"nothing listens on {Place}."
                : $"no answer from {Place}: {Failures.ReasonOf(exception)}");
        }
    }

    /// <summary>Makes a handler that trusts the authority, and waits out a rate limit.</summary>
    public HttpMessageHandler CreateHandler() => new RateLimitHandler(
        Route.Apply(new SocketsHttpHandler { SslOptions = ExpiredCertificateException.AddTo(AuthorityFile.ForHttps(Authority, "--ca")) }));

    /// <summary>Without the key.</summary>
    public override string ToString() => Place;
}

/// <summary>The cluster that a command talks to.</summary>
internal sealed class Cluster(Door door) : IAsyncDisposable
{
    /// <summary>The cluster has a limit of its own, and says so.</summary>
    public const int MostValueMiB = 64;

    public Door Door => door;

    public Uri Url => door.Url;

    /// <summary>For buckets and keys. Whoever types a command would rather hear soon that nobody answers.</summary>
    public KvClient Client { get; } = new(new KvClientOptions
    {
        Endpoints = [door.Url],
        AuthorityFile = door.Authority,
        Proxy = door.Route.Setting,
        AccessKey = door.Key,
        MaxValueBytes = MostValueMiB << 20,
        MaxRetries = 3,
    });

    /// <summary>For everything else.</summary>
    public HttpClient Http { get; } = door.Connect();

    /// <summary>Makes a client for a long row of requests, which waits out a rate limit.</summary>
    public KvClient CreateWaitingClient() => new(new KvClientOptions
    {
        Endpoints = [door.Url],
        AccessKey = door.Key,
        CreateHttpHandler = door.CreateHandler,
        Timeout = RateLimitHandler.LongestWait + TimeSpan.FromSeconds(10),
        AttemptTimeout = RateLimitHandler.LongestWait + TimeSpan.FromSeconds(10),
        MaxRetries = 3,
    });

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        await Client.DisposeAsync();
    }
}

/// <summary>Requests to the HTTP API. A refusal becomes a <see cref="CommandException"/> with the cluster's own words.</summary>
internal static class ApiRequests
{
    /// <summary>Returns the body of a successful answer.</summary>
    /// <param name="http">The client.</param>
    /// <param name="request">The request, which this disposes of.</param>
    /// <param name="cancellationToken">Ends the request.</param>
    /// <param name="refusal">By the status: the message for an answer that is no problem document, and the exit code.</param>
    public static async Task<string> CallAsync(
        this HttpClient http, HttpRequestMessage request, CancellationToken cancellationToken, Func<int, (string, int)>? refusal = null)
    {
        using var sent = request;
        using var response = await http.SendAsync(sent, cancellationToken);
        var (status, body) = ((int)response.StatusCode, await response.Content.ReadAsStringAsync(cancellationToken));
        if (response.IsSuccessStatusCode) return body;
        var (message, exitCode) = refusal?.Invoke(status) ?? ($"{status} {body}", ExitCode.Failed);
        throw new CommandException(FieldOf(body, "detail") ?? message, exitCode);
    }

    /// <summary>Parses a body.</summary>
    public static async Task<T> ReadAsync<T>(this Task<string> body, JsonTypeInfo<T> type) =>
        JsonSerializer.Deserialize(await body, type) ?? throw new JsonException("the answer is null.");

    /// <summary>A field of a problem document; null if the body is none.</summary>
    public static string? FieldOf(string body, string name)
    {
        try
        {
            return JsonElement.Parse(body).TryGetProperty(name, out var field) ? field.GetString() : null;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}

using System.Globalization;
using System.Net.Http.Headers;
using System.Text.Json;
using OrleansKv.Security;

namespace OrleansKv.Silo.Data;

/// <summary>A front door that a command talks to.</summary>
/// <param name="Url">Its address.</param>
/// <param name="Authority">The file with the authority whose certificates are taken; null: those that this machine trusts.</param>
/// <param name="Key">The access key that goes with each request; null: none.</param>
internal sealed record Door(Uri Url, string? Authority = null, string? Key = null)
{
    /// <summary>The port on this machine, unless another one is named.</summary>
    public const int UsualPort = 8080;

    private bool IsLocal => Url is { Scheme: "http", Host: "127.0.0.1", AbsolutePath: "/" };

    /// <summary>How people are told which it is.</summary>
    public string Place => IsLocal ? $"port {Url.Port}" : Url.ToString();

    /// <summary>What a command line says to name it, with a space in front; nothing where it need not.</summary>
    public string Arguments =>
        !IsLocal ? $" --url {Url}" : Url.Port == UsualPort ? "" : string.Create(CultureInfo.InvariantCulture, $" --port {Url.Port}");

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
    public HttpMessageHandler CreateHandler() =>
        new RateLimitHandler(new SocketsHttpHandler { SslOptions = AuthorityFile.ForHttps(Authority, "--ca") });

    /// <summary>Without the key.</summary>
    public override string ToString() => Place;
}

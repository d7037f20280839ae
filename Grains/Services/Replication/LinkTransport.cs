using System.Net;
using System.Net.Security;
using System.Text.Json;
using OrleansKv.Replication;
using OrleansKv.Security;

namespace OrleansKv.Services.Replication;

/// <summary>The way to other clusters.</summary>
internal interface ILinkTransport
{
    /// <exception cref="LinkFailedException">The target refused the batch, or did not answer in time.</exception>
    Task<BatchReceipt> SendAsync(LinkTarget target, string url, string bucket, byte[] batch, CancellationToken cancellationToken);
}

/// <summary>A step of a link failed. The message is for operators.</summary>
internal sealed class LinkFailedException(string message) : Exception(message);

/// <summary>Posts batches to a front door. It follows no redirect, so the data goes only where the operator said.</summary>
internal sealed class HttpLinkTransport(ReplicationOptions options) : ILinkTransport, IDisposable
{
    /// <summary>Room for a page of digests.</summary>
    private const int MaxAnswerBytes = 4 << 20;
    private const int MaxDetailLength = 400;

    private readonly HttpRoute _route = options.ReadRoute();

    /// <summary>By the authority that they trust.</summary>
    private readonly Dictionary<string, HttpClient> _clients = [];

    public async Task<BatchReceipt> SendAsync(
        LinkTarget target, string url, string bucket, byte[] batch, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{url.TrimEnd('/')}/v1/replication/batches?bucket={bucket}");
        request.Content = new ByteArrayContent(batch) { Headers = { ContentType = new("application/octet-stream") } };
        if (target.Key is { } key) request.Headers.Authorization = new("Bearer", key.Text);
        var place = url + _route.Through;
        try
        {
            using var response = await ClientFor(target.Authority).SendAsync(request, cancellationToken);
            var body = await response.Content.ReadAsByteArrayAsync(cancellationToken);
            if (!response.IsSuccessStatusCode)
                throw new LinkFailedException($"{place} answers {(int)response.StatusCode}. {Explain(response, body)}".TrimEnd());
            var receipt = JsonSerializer.Deserialize(body, LinkJson.Default.BatchReceipt);
            return LinkRules.IsName(receipt?.Instance) && LinkRules.IsName(receipt!.Generation ?? "0") && receipt.Rejected >= 0
                && (receipt.Report is not { } report
                    || (LinkRules.IsName(report.History) && LinkRules.IsName(report.Generation ?? "0") && Enum.IsDefined(report.State)))
                ? receipt
                : throw new JsonException();
        }
        catch (JsonException)
        {
            throw new LinkFailedException($"{place} does not answer like an OrleansKv cluster.");
        }
        catch (HttpRequestException exception)
        {
            throw new LinkFailedException($"{place} cannot be reached: {Plain(exception.GetBaseException().Reason())}");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new LinkFailedException($"{place} did not answer in time.");
        }
    }

    public void Dispose()
    {
        lock (_clients)
        {
            foreach (var client in _clients.Values) client.Dispose();
            _clients.Clear();
        }
    }

    private static string Explain(HttpResponseMessage response, byte[] body) => response.StatusCode switch
    {
        HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed => "It is not an OrleansKv cluster, or runs an earlier release.",
        HttpStatusCode.Unauthorized => "The link needs an access key of the target: --to-key-file (key).",
        HttpStatusCode.Forbidden => "The link's access key needs the rights to write, delete and administer the bucket.",
        < HttpStatusCode.BadRequest => "A link follows no redirect.",
        _ when response.Content.Headers.ContentType?.MediaType == "application/problem+json" =>
            Plain(JsonSerializer.Deserialize(body, LinkJson.Default.LinkProblem)?.Detail ?? ""),
        _ => "",
    };

    /// <summary>The other side's words end up in logs and terminals.</summary>
    private static string Plain(string text) => string.Concat(text.Take(MaxDetailLength).Select(static c => c is < ' ' or > '~' ? ' ' : c));

    private HttpClient ClientFor(string? authority)
    {
        lock (_clients)
        {
            if (_clients.TryGetValue(authority ?? "", out var known)) return known;
            // Most are of former links by now. The others' batches are sent again.
            if (_clients.Count > 4 * LinkRules.MaxLinks) Dispose();
            var handler = new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                UseCookies = false,
                ConnectTimeout = options.SendTimeout / 3,
                // So that a change in DNS is noticed.
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),
                SslOptions = authority is null
                    ? new SslClientAuthenticationOptions()
                    : AuthorityFile.ForHttps(PemCertificates.Read(authority)),
            };
            return _clients[authority ?? ""] =
                new(_route.Apply(handler)) { Timeout = options.SendTimeout, MaxResponseContentBufferSize = MaxAnswerBytes };
        }
    }
}

using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using OrleansKv.Client.Transport;
using OrleansKv.Client.Trips;

namespace OrleansKv.Client.Http;

/// <summary>
/// Calls for single keys take the <see cref="Line"/> to their address. Other requests pass it by: watches, listings and transactions may
/// last long, and must neither wait for those calls nor hold them up.
/// </summary>
internal sealed partial class HttpTransport
{
    private readonly Lines _lines;
    private volatile bool _isDisposed;

    /// <summary>Whether many reads of a bucket would cost few requests, as far as the latest answers tell.</summary>
    public bool SharesReads(string bucket) => _lines is { AreShared: true, AreThrottled: false } && !_lines.HasLargeReads(bucket);

    /// <summary>Whether a handler's exception says that no connection was made. A cancellation must not be the caller's.</summary>
    public static bool IsUnconnected(Exception exception) => exception is OperationCanceledException or HttpRequestException
    {
        HttpRequestError: HttpRequestError.NameResolutionError or HttpRequestError.ConnectionError
            or HttpRequestError.SecureConnectionError,
    };

    private Task<HttpResponseMessage> SendAsync(HttpRequestMessage message, CancellationToken cancellationToken) =>
        SendAsync(message, null, cancellationToken);

    /// <summary>Sends, and tells failures before the server can have got the request from later ones.</summary>
    private async Task<HttpResponseMessage> SendAsync(HttpRequestMessage message, KeyCall? call, CancellationToken cancellationToken)
    {
        DistributedContextPropagator.Current.Inject(
            Activity.Current, message.Headers, static (headers, name, value) => Add((HttpHeaders)headers!, name, value));
        try
        {
            // A handler may change the request's address.
            var url = message.RequestUri!.OriginalString;
            var response = await (call is var (address, body, company)
                ? _lines.To(address).SendAsync(message, body, company, cancellationToken)
                : _http.SendAsync(message, cancellationToken));
            if (response.StatusCode is HttpStatusCode.TooManyRequests or HttpStatusCode.ServiceUnavailable) _lines.NoteThrottled();
            if (_learned is not null && HeaderOf(response.Headers, "X-Kv-Node") is var node
                && (node is not null || response.IsSuccessStatusCode))
                _learned.Note(url, node);
            return response;
        }
        catch (HttpRequestException exception)
        {
            throw IsUnconnected(exception) || exception.HttpRequestError == HttpRequestError.ProxyTunnelError
                ? KvErrors.NotSent(exception.Message, exception)
                : KvErrors.Broken(exception.Message, exception);
        }
        catch (OperationCanceledException exception) when (!cancellationToken.IsCancellationRequested)
        {
            if (_isDisposed) throw KvErrors.Broken("The client was disposed.", exception);
            // How the handler says that a connection was not made in time.
            throw KvErrors.NotSent(exception.InnerException?.Message ?? exception.Message, exception);
        }
    }

    /// <summary>What a line has to know of a request for one key.</summary>
    private readonly record struct KeyCall(string Address, ReadOnlyMemory<byte> Body, Company Company)
    {
        public static KeyCall Write(string address, ReadOnlyMemory<byte> body = default) =>
            new(address, body, body.Length > Lines.LargeBytes ? Company.None : Company.IfBusy);
    }
}

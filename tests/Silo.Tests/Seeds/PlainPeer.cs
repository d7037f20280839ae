using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using OrleansKv.Seeds;

namespace OrleansKv.Silo.Seeds;

/// <summary>A silo port that takes only address exchanges. Like release 0.3.0, it closes a connection that begins with a proof.</summary>
internal sealed class PlainPeer : IDisposable
{
    private readonly Channel<AddressMessage> _requests = Channel.CreateUnbounded<AddressMessage>();
    private readonly CancellationTokenSource _overdue = new(Eventually.Patience);
    private readonly TcpListener _listener;
    private readonly AddressMessage? _reply;

    /// <param name="port">0 for any.</param>
    /// <param name="reply">Null: it does not answer.</param>
    public PlainPeer(int port = 0, AddressMessage? reply = null)
    {
        (_listener, _reply) = (new TcpListener(IPAddress.Loopback, port), reply);
        _listener.Start();
        _ = AcceptAsync(_overdue.Token);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public ValueTask<AddressMessage> NextRequestAsync() => _requests.Reader.ReadAsync(_overdue.Token);

    public void Dispose()
    {
        _overdue.Cancel();
        _listener.Dispose();
    }

    private async Task AcceptAsync(CancellationToken ending)
    {
        while (true) _ = AnswerAsync(await _listener.AcceptTcpClientAsync(ending), ending);
    }

    private async Task AnswerAsync(TcpClient caller, CancellationToken ending)
    {
        using var closing = caller;
        var input = PipeReader.Create(caller.GetStream());
        if (!await AddressWire.BeginsExchangeAsync(input, ending)) return;
        await _requests.Writer.WriteAsync(await AddressWire.ReadAsync(input, AddressWire.MaxRequestBytes, ending), ending);
        if (_reply is not null) await AddressWire.WriteAsync(PipeWriter.Create(caller.GetStream()), _reply, ending);
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Cluster.Network;

/// <summary>A Redis client that never repeats a command. After an error or a close, it connects to the next node.</summary>
internal sealed class RedisCaller(Server[] nodes, int node) : IDisposable
{
    public const int Port = 6379;
    public const string Nil = "$-1";

    private StreamReader? _reader;

    /// <summary>Whether a reply is an error that leaves the outcome open.</summary>
    public static bool IsUnknown(string reply) => reply[0] == '-' && reply.Split(' ')[0] is not ("-UNAVAILABLE" or "-UNSENT");

    /// <summary>Returns the last reply as its first line, or the text of a bulk string.</summary>
    public async Task<string> CallAsync(params string[] commands)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var reply = "";
        try
        {
            _reader ??= new StreamReader(
                await nodes[node++ % nodes.Length].Machine.Namespace.ConnectAsync(new(IPAddress.Loopback, Port), patience.Token));
            await _reader.BaseStream.WriteAsync(Encoding.ASCII.GetBytes($"{string.Join("\r\n", commands)}\r\n"), patience.Token);
            foreach (var _ in commands)
            {
                reply = await ReadAsync(_reader);
                if (reply is "*1") reply = await ReadAsync(_reader);
                if (reply is ['$', not '-', ..]) reply = await ReadAsync(_reader);
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            reply = _reader is null ? "-UNSENT" : "-BROKEN";
        }
        if (reply[0] == '-') Dispose();
        return reply;

        async Task<string> ReadAsync(StreamReader reader) => await reader.ReadLineAsync(patience.Token) ?? throw new EndOfStreamException();
    }

    public void Dispose()
    {
        _reader?.Dispose();
        _reader = null;
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Redis;

/// <summary>A client that hides nothing. Commands and replies are Latin-1 text, with one character for each byte.</summary>
public sealed class RespClient(Socket socket, Stream stream) : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly StreamReader _reader = new(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: false, bufferSize: 64 * 1024);

    public Socket Socket => socket;

    public static async Task<RespClient> ConnectAsync(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new(socket, new NetworkStream(socket, ownsSocket: true));
    }

    public static string Encode(params string[] words) =>
        $"*{words.Length}\r\n{string.Concat(words.Select(static word => $"${word.Length}\r\n{word}\r\n"))}";

    /// <summary>Returns the whole reply, such as "+OK\r\n".</summary>
    public async Task<string> CallAsync(params string[] words)
    {
        await SendAsync(Encode(words));
        return await ReadAsync();
    }

    /// <summary>Sends commands, separated by "; ", as one pipeline. Returns replies likewise, with spaces for their line ends.</summary>
    public async Task<string> RunAsync(string commands)
    {
        var lines = commands.Split("; ");
        await SendAsync(string.Concat(lines.Select(static line => Encode(line.Split(' ')))));
        for (var i = 0; i < lines.Length; i++) lines[i] = (await ReadAsync())[..^2].Replace("\r\n", " ", StringComparison.Ordinal);
        return string.Join("; ", lines);
    }

    public Task SendAsync(string bytes) => stream.WriteAsync(Encoding.Latin1.GetBytes(bytes)).AsTask().WaitAsync(Patience);

    /// <summary>The next reply or pushed message.</summary>
    public async Task<string> ReadAsync()
    {
        var reply = new StringBuilder();
        for (var missing = 1; missing > 0; missing--)
        {
            var line = await _reader.ReadLineAsync().WaitAsync(Patience) ?? throw new EndOfStreamException();
            reply.Append(line).Append("\r\n");
            if (!int.TryParse(line.AsSpan(1), out var count) || count < 0) continue;
            missing += line[0] switch { '*' or '~' or '>' => count, '%' => 2 * count, _ => 0 };
            if (line[0] is not ('$' or '=')) continue;
            var bulk = new char[count + 2];
            if (await _reader.ReadBlockAsync(bulk, 0, bulk.Length).WaitAsync(Patience) < bulk.Length) throw new EndOfStreamException();
            reply.Append(bulk);
        }

        return reply.ToString();
    }

    /// <summary>All that comes until the server closes or resets the connection.</summary>
    public async Task<string> ReadToEndAsync()
    {
        var text = new StringBuilder();
        try
        {
            while (await _reader.ReadLineAsync().WaitAsync(Patience) is { } line) text.Append(line).Append("\r\n");
        }
        catch (IOException)
        {
            // A reset is an end too.
        }

        return text.ToString();
    }

    public void Dispose() => _reader.Dispose();
}

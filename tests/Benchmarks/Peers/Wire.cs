using System.Buffers;
using System.Buffers.Text;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>
/// A connection that carries one request at a time. Client libraries would take unequal shares of the cores that the servers need.
/// </summary>
internal abstract class Wire : IDisposable
{
    private readonly byte[] _received = new byte[64 * 1024];
    private int _length;

    public Socket Socket { get; } = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    public virtual void Connect(IPEndPoint server) => Socket.Connect(server);

    public abstract void Send(Request request);

    /// <summary>Takes in what has arrived. Null if the reply is not complete yet.</summary>
    public Reply? Receive()
    {
        var count = Socket.Receive(_received.AsSpan(_length));
        if (count == 0) throw new SocketException((int)SocketError.ConnectionReset);
        ReadOnlySpan<byte> unread = _received.AsSpan(0, _length + count);
        var reply = Read(ref unread);
        unread.CopyTo(_received);
        _length = unread.Length;
        return reply;
    }

    public void Dispose() => Socket.Dispose();

    protected static byte[] Ascii(string text) => Encoding.ASCII.GetBytes(text);

    /// <summary>Parses what it can, and leaves the rest in <paramref name="unread"/>.</summary>
    protected abstract Reply? Read(ref ReadOnlySpan<byte> unread);
}

/// <summary>This store's HTTP/1.1.</summary>
internal class HttpWire(string bucket, int valueBytes = Workload.ValueBytes) : Wire
{
    private Operation _operation;

    public Func<int, string> NameOf { get; init; } = static key => $"{key}";

    public override void Send(Request request)
    {
        _operation = request.Operation;
        if (TransferJson.OperationsOf(request, bucket) is { } operations)
        {
            var body = $$"""{"operations":[{{operations}}]}""";
            Socket.Send(Ascii("POST /v1/transactions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                + $"Content-Length: {body.Length}\r\n\r\n{body}"));
            return;
        }

        var head = $"/v1/buckets/{bucket}/keys/{NameOf(request.Key)} HTTP/1.1\r\nHost: localhost\r\n" + request.Operation switch
        {
            Operation.Create => "If-None-Match: *\r\n",
            Operation.CompareAndSet => $"If-Match: \"{request.Revision}\"\r\n",
            _ => "",
        };
        Socket.Send(_operation == Operation.Read ? Ascii($"GET {head}\r\n") :
        [
            .. Ascii($"PUT {head}Content-Type: text/plain\r\nContent-Length: {valueBytes}\r\n\r\n"),
            .. Workload.Value.AsSpan(0, valueBytes),
        ]);
    }

    protected override Reply? Read(ref ReadOnlySpan<byte> unread)
    {
        var end = unread.IndexOf("\r\n\r\n"u8);
        if (end < 0) return null;
        var head = unread[..(end + 4)];
        var body = unread[head.Length..];
        var isChunked = head.IndexOf("Transfer-Encoding: chunked"u8) >= 0;
        if (isChunked ? !body.EndsWith("0\r\n\r\n"u8) : body.Length < Number(head, "Content-Length: "u8)) return null;
        unread = [];
        var isPut = _operation is Operation.Put or Operation.Create or Operation.CompareAndSet;
        var isSuccess = head.StartsWith(isPut ? "HTTP/1.1 204"u8 : "HTTP/1.1 200"u8);
        if (!isSuccess || _operation != Operation.ReadAccounts) return new Reply(isSuccess, Number(head, "X-Kv-Revision: "u8));
        // So short an answer is one chunk.
        return new Reply(true, Accounts: TransferJson.AccountsOf(body[body.IndexOf("{"u8)..(body.LastIndexOf("}"u8) + 1)]));
    }

    private static long Number(ReadOnlySpan<byte> head, ReadOnlySpan<byte> name) =>
        head.IndexOf(name) is >= 0 and var at && Utf8Parser.TryParse(head[(at + name.Length)..], out long number, out _) ? number : 0;
}

/// <summary>RESP.</summary>
/// <param name="waits">Writes are followed by <c>WAIT 1</c>, so that a replica of Redis acknowledges them.</param>
/// <param name="depth">A write is a pipeline for so many different keys.</param>
internal sealed class RedisWire(bool waits = true, int depth = 1) : Wire
{
    private const int KeysOfMset = 5;

    private readonly ArrayBufferWriter<byte> _sent = new();

    public override void Send(Request request)
    {
        _sent.ResetWrittenCount();
        if (request.Operation == Operation.ReadMany)
        {
            _sent.Write(Ascii($"*{1 + MgetRow.KeysAtOnce}\r\n$4\r\nMGET\r\n"));
            for (var i = 0; i < MgetRow.KeysAtOnce; i++) Add(Ascii($"{(request.Key + i) % Workload.Keys}"));
            Socket.Send(_sent.WrittenSpan);
            return;
        }

        if (request.Operation == Operation.WriteMany)
        {
            _sent.Write(Ascii($"*{1 + (2 * KeysOfMset)}\r\n$4\r\nMSET\r\n"));
            for (var i = 0; i < KeysOfMset; i++)
            {
                Add(Ascii($"m{(request.Key + (i * 7_919)) % SetRow.Keys}"));
                Add(Workload.Value);
            }

            Socket.Send(_sent.WrittenSpan);
            return;
        }

        for (var i = 0; i < depth; i++)
        {
            var key = $"{(i == 0 ? request.Key : (request.Key + (i * i * 7_919)) % SetRow.Keys)}";
            _sent.Write(request.Operation switch
            {
                Operation.Read => "*2\r\n$3\r\nGET\r\n"u8,
                Operation.Put => "*3\r\n$3\r\nSET\r\n"u8,
                Operation.Create => "*4\r\n$3\r\nSET\r\n"u8,
                _ => throw new NotSupportedException("Redis has no revisions."),
            });
            Add(Ascii(key));
            if (request.Operation != Operation.Read) Add(Workload.Value);
            if (request.Operation == Operation.Create) Add("NX"u8);
        }
        if (waits && request.Operation != Operation.Read) _sent.Write("*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n"u8);
        Socket.Send(_sent.WrittenSpan);
    }

    /// <summary>A read gets two lines: a length and the value. Each write gets OK, and a wait the number of replicas.</summary>
    protected override Reply? Read(ref ReadOnlySpan<byte> unread)
    {
        if (unread.StartsWith("-"u8) || unread.StartsWith("$-"u8)) return new Reply(false);
        if (unread[0] == '*') return ReadMany(ref unread);
        if (unread.Count("\r\n"u8) < depth + (waits || unread[0] == '$' ? 1 : 0)) return null;
        var isSuccess = unread[0] == '$'
            || (unread.Count("+OK\r\n"u8) == depth && (!waits || unread.EndsWith(":1\r\n"u8) || unread.EndsWith(":2\r\n"u8)));
        unread = [];
        return new Reply(isSuccess);
    }

    private static Reply? ReadMany(ref ReadOnlySpan<byte> unread)
    {
        if (unread.Count("\r\n"u8) <= 2 * MgetRow.KeysAtOnce) return unread.IndexOf("\n$-"u8) < 0 ? null : new Reply(false);
        unread = [];
        return new Reply(true);
    }

    private void Add(ReadOnlySpan<byte> argument)
    {
        _sent.Write(Ascii($"${argument.Length}\r\n"));
        _sent.Write(argument);
        _sent.Write("\r\n"u8);
    }
}

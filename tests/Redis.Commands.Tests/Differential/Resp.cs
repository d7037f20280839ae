using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Redis.Differential;

/// <summary>A parsed reply. In these tests, each character of a text stands for one byte.</summary>
internal sealed record Resp(string Head, string? Body, Resp[] Items)
{
    public bool IsError => Head[0] == '-';

    public bool IsNull => Head is "_" or "$-1" or "*-1";

    public string Text => Body ?? Head[1..];

    public string Raw => $"{Head}\r\n{(Body is null ? "" : Body + "\r\n")}{string.Concat(Items.Select(item => item.Raw))}";

    public IEnumerable<Resp> Leaves => "*~%".Contains(Head[0]) ? Items.SelectMany(item => item.Leaves) : [this];

    public static byte[][] Bytes(string[] words) => Array.ConvertAll(words, Encoding.Latin1.GetBytes);

    public static Resp Parse(byte[] bytes)
    {
        var reply = Read(new MemoryStream(bytes));
        Assert.Equal(Encoding.Latin1.GetString(bytes), reply.Raw);
        return reply;
    }

    public static Resp Read(Stream stream)
    {
        var line = new StringBuilder();
        for (int next; (next = stream.ReadByte()) != '\n';) line.Append(next < 0 ? throw new EndOfStreamException() : (char)next);
        var head = line.ToString(0, line.Length - 1);
        if (!"$=*~%>".Contains(head[0]) || head[1] == '-') return new(head, null, []);
        var count = int.Parse(head[1..]) * (head[0] == '%' ? 2 : 1);
        if (head[0] is not ('$' or '=')) return new(head, null, [.. Enumerable.Range(0, count).Select(_ => Read(stream))]);
        var body = new byte[count + 2];
        stream.ReadExactly(body);
        return new(head, Encoding.Latin1.GetString(body, 0, count), []);
    }

    public override string ToString() => JsonSerializer.Serialize(Raw);
}

/// <summary>Sends pipelines to a port on this machine.</summary>
internal sealed class Pipeline : IDisposable
{
    private readonly TcpClient _client = new() { NoDelay = true, ReceiveTimeout = 120_000, SendTimeout = 120_000 };
    private readonly BufferedStream _replies;

    public Pipeline(int port)
    {
        _client.Connect(IPAddress.Loopback, port);
        _replies = new(_client.GetStream());
    }

    public Resp Call(params string[] command) => Send([command])[0];

    public Resp[] Send(string[][] commands)
    {
        var text = commands.Select(words => $"*{words.Length}\r\n{string.Concat(words.Select(word => $"${word.Length}\r\n{word}\r\n"))}");
        _client.GetStream().Write(Encoding.Latin1.GetBytes(string.Concat(text)));
        return Array.ConvertAll(commands, _ => Resp.Read(_replies));
    }

    public void Dispose() => _client.Dispose();
}

using System.Buffers.Text;
using System.Text;
using OrleansKv.Benchmarks.Peers;

namespace OrleansKv.Benchmarks.Soak;

/// <summary>The keys of <c>bench expiry</c>.</summary>
/// <param name="Count">How many there are.</param>
/// <param name="Bytes">The length of each name.</param>
/// <param name="Pipeline">How many a Redis connection sends at once.</param>
internal sealed record ExpiringKeys(int Count, int Bytes, int Pipeline)
{
    public const int Seconds = 2;

    public static readonly string Value = new('v', 100);

    public string NameOf(int key) => $"{key}".PadRight(Bytes, 'k');
}

/// <summary>Sends <c>SET EX</c>. A refusal is counted here, and keeps the connection.</summary>
internal sealed class ExpiringRedisWire(ExpiringKeys keys, Tally refusals) : Wire
{
    private static readonly string Tail =
        $"${ExpiringKeys.Value.Length}\r\n{ExpiringKeys.Value}\r\n$2\r\nEX\r\n$1\r\n{ExpiringKeys.Seconds}\r\n";

    private int _awaited;

    public override void Send(Peers.Request request)
    {
        var first = request.Key * keys.Pipeline;
        _awaited = Math.Min(keys.Pipeline, keys.Count - first);
        var commands = Enumerable.Range(first, _awaited).Select(key => $"*5\r\n$3\r\nSET\r\n${keys.Bytes}\r\n{keys.NameOf(key)}\r\n{Tail}");
        Socket.Send(Ascii(string.Concat(commands)));
    }

    protected override Reply? Read(ref ReadOnlySpan<byte> unread)
    {
        for (; unread.IndexOf("\r\n"u8) is >= 0 and var end; unread = unread[(end + 2)..], _awaited--)
        {
            if (unread.StartsWith("+OK"u8)) continue;
            var error = Encoding.UTF8.GetString(unread[1..end]);
            refusals.Add(error.Split(' ')[0], error);
        }
        return _awaited == 0 ? new Reply(true) : null;
    }
}

/// <summary>Sends a PUT with a TTL. A refusal is counted here, and keeps the connection.</summary>
internal sealed class ExpiringHttpWire(ExpiringKeys keys, Tally refusals) : Wire
{
    private static ReadOnlySpan<byte> LengthHeader => "Content-Length: "u8;

    public override void Send(Peers.Request request) => Socket.Send(Ascii(
        $"PUT /v1/buckets/{KvNodes.Bucket}/keys/{keys.NameOf(request.Key)}?ttl={ExpiringKeys.Seconds}s HTTP/1.1\r\nHost: localhost\r\n"
        + $"Content-Type: text/plain\r\nContent-Length: {ExpiringKeys.Value.Length}\r\n\r\n{ExpiringKeys.Value}"));

    protected override Reply? Read(ref ReadOnlySpan<byte> unread)
    {
        var end = unread.IndexOf("\r\n\r\n"u8);
        if (end < 0) return null;
        if (!unread.StartsWith("HTTP/1.1 204"u8))
        {
            var body = unread[(end + 4)..];
            var at = unread[..end].IndexOf(LengthHeader);
            var isWhole = at >= 0 && Utf8Parser.TryParse(unread[(at + LengthHeader.Length)..], out int length, out _)
                ? body.Length >= length
                : body.EndsWith("0\r\n\r\n"u8);
            if (!isWhole) return null;
            refusals.Add(Encoding.UTF8.GetString(unread[..unread.IndexOf("\r\n"u8)]), Encoding.UTF8.GetString(body));
        }
        unread = [];
        return new Reply(true);
    }
}

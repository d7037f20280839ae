using OrleansKv.Benchmarks.Peers;
using Request = OrleansKv.Benchmarks.Peers.Request;

namespace OrleansKv.Benchmarks.Partitions;

/// <summary>HTTP/1.1 for a request that is given as text.</summary>
/// <param name="lineOf">The method and the path below the buckets, for a request's key.</param>
/// <param name="values">How many values a page must have; 0 for any other request.</param>
internal sealed class RangeWire(Func<int, string> lineOf, int values = 0) : HttpWire("")
{
    public const int ValueBytes = 100;

    public override void Send(Request request)
    {
        var head = $"{lineOf(request.Key).Replace(" ", " /v1/buckets/", StringComparison.Ordinal)} HTTP/1.1\r\nHost: localhost\r\n";
        Socket.Send(request.Operation == Operation.Read
            ? Ascii($"{head}\r\n")
            : [.. Ascii($"{head}Content-Length: {ValueBytes}\r\n\r\n"), .. Workload.Value.AsSpan(0, ValueBytes)]);
    }

    protected override Reply? Read(ref ReadOnlySpan<byte> unread)
    {
        var answer = unread;
        return base.Read(ref unread) is null ? null : new(answer.StartsWith("HTTP/1.1 2"u8) && answer.Count("\"versions\""u8) == values);
    }
}

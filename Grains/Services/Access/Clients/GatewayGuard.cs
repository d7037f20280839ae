using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Admission.Queue;

namespace OrleansKv.Services.Access.Clients;

/// <summary>
/// Sees that every message through a gateway names a client as its sender, and goes where clients may. Orleans takes the sender's word: who
/// speaks its protocol by himself could pass for a grain, whose calls need no key. It looks at the messages where they lie, and copies none.
/// Orleans keeps an unfinished message in the connection's buffer, so the guard also counts that as an upload.
/// </summary>
internal sealed class GatewayGuard(
    PipeReader messages, Func<ReadOnlySpan<byte>, bool> refuses, ClientBuffer upload, Action<IdSpan>? named = null)
    : DelegatingPipeReader(messages)
{
    /// <summary>The lengths of a message's head and body.</summary>
    private const int Lengths = 2 * sizeof(int);

    /// <summary>What a message is: four bits of its flags.</summary>
    private const int KindShift = 16;
    private const int KindMask = 0xF;
    private const int Response = 2;

    private ReadOnlySequence<byte> _buffer;

    /// <summary>Where the next message begins, from the beginning of the buffer on.</summary>
    private long _next;

    /// <summary>The bytes that the last read has left in the buffer.</summary>
    private long _unfinished;

    private bool _hasGreeted;

    /// <summary>The sender of the first message.</summary>
    private IdSpan _client;

    /// <summary>Has the connections of a gateway watched.</summary>
    public static void AddTo(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        var closed = builder.ApplicationServices.GetRequiredService<ClosedGrains>();
        var addresses = builder.ApplicationServices.GetRequiredService<ClientAddresses>();
        var address = Requester.Of(null, (connection.RemoteEndPoint as IPEndPoint)?.Address).Address;
        using var upload = new ClientBuffer(
            builder.ApplicationServices.GetRequiredService<GatewayUploads>().Share,
            () => connection.Abort(new ConnectionAbortedException("Unfinished messages fill their share, and this one was the slowest.")));
        var guard = new GatewayGuard(
            connection.Transport.Input, closed.Refuses, upload, client => addresses.Add(client, connection, address));
        connection.Transport = new DuplexPipe(guard, connection.Transport.Output);
        try
        {
            await next(connection);
        }
        finally
        {
            addresses.Remove(guard._client, connection);
        }
    });

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        Check(await base.ReadAsync(cancellationToken));

    public override bool TryRead(out ReadResult result)
    {
        if (!base.TryRead(out result)) return false;
        Check(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        var (length, taken) = (_buffer.Length, _buffer.Slice(_buffer.Start, consumed).Length);
        var arrived = length - _unfinished;
        (_next, _unfinished, _buffer) = (_next - taken, length - taken, default);
        base.AdvanceTo(consumed, examined);
        upload.HoldRest(_unfinished, arrived);
    }

    /// <exception cref="InvalidDataException">
    /// A message does not come from a client, or goes where none may. Orleans closes the connection then.
    /// </exception>
    private ReadResult Check(ReadResult result)
    {
        _buffer = result.Buffer;
        // A message that is not whole yet nobody takes.
        while (_next < _buffer.Length && LengthOf(_buffer.Slice(_next)) is > 0 and var length) _next += length;
        return result;
    }

    /// <summary>The length of what the buffer begins with; 0 when too little of it is there.</summary>
    private long LengthOf(ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        if (!reader.TryReadLittleEndian(out int first)) return 0;
        long head = unchecked((uint)first);
        if (!_hasGreeted)
        {
            _hasGreeted = true;
            return sizeof(int) + head;
        }

        if (!reader.TryReadLittleEndian(out int body) || reader.Remaining < head) return 0;
        if (!IsAllowed(new SequenceReader<byte>(buffer.Slice(Lengths, head))))
            throw new InvalidDataException("A message through a gateway does not come from a client, or goes where none may.");
        return Lengths + head + unchecked((uint)body);
    }

    /// <summary>A head begins with flags, the message's number, who sends it, and to whom. Both are a type and a name.</summary>
    private bool IsAllowed(SequenceReader<byte> head) =>
        head.TryReadLittleEndian(out int flags) && head.TryReadLittleEndian(out long _)
        && TryReadText(ref head, out var type) && SpanOf(type).SequenceEqual("sys.client"u8)
        && TryReadText(ref head, out var name) && !name.IsEmpty && IsClient(SpanOf(name))
        && TryReadText(ref head, out var target)
        // An answer goes to whoever has asked.
        && (((flags >> KindShift) & KindMask) == Response || !refuses(SpanOf(target)));

    private bool IsClient(ReadOnlySpan<byte> name)
    {
        if (name.StartsWith(ClientCallCheck.OwnPrefix)) return false;
        if (_client.IsDefault) named?.Invoke(_client = new IdSpan(name.ToArray()));
        return true;
    }

    /// <summary>Reads a text behind its length and a hash. The length is written in one byte or in two, which the lowest bits tell.</summary>
    private static bool TryReadText(ref SequenceReader<byte> head, out ReadOnlySequence<byte> text)
    {
        text = default;
        if (!head.TryRead(out var first)) return false;
        var length = first >> 1;
        if ((first & 1) == 0)
        {
            if ((first & 2) == 0 || !head.TryRead(out var second)) return false;
            length = (first | (second << 8)) >> 2;
        }

        return head.TryReadLittleEndian(out int _) && head.TryReadExact(length, out text);
    }

    private static ReadOnlySpan<byte> SpanOf(in ReadOnlySequence<byte> text) => text.IsSingleSegment ? text.FirstSpan : text.ToArray();
}

/// <summary>The unfinished messages of all connections to a gateway.</summary>
internal sealed class GatewayUploads(RecentOverload overload, TimeProvider time)
{
    /// <summary>Larger than that of HTTP, since one connection carries all requests of a client or a front door.</summary>
    public BufferShare Share { get; } = new(BufferKind.Upload, int.MaxValue, 4 * ProcessMemory.Limit(128 << 20), overload, time);
}

using System.Buffers.Binary;
using System.Globalization;
using System.Net;

namespace OrleansKv.Benchmarks.Peers;

/// <summary>Unary gRPC calls to etcd's KV service: as much of HTTP/2 (RFC 9113) and HPACK (RFC 7541) as they need.</summary>
internal sealed class EtcdWire : Wire
{
    /// <summary>The keys of a range that is read or written.</summary>
    public const int PageKeys = 20;

    private const byte Data = 0, Headers = 1, Reset = 3, Settings = 4, Ping = 6, WindowUpdate = 8;
    private const byte EndStream = 1, Ack = 1, EndHeaders = 4;
    private const int FrameHead = 9, MessageHead = 5, StaticHeaders = 61;

    // Field numbers and comparison targets of etcd's rpc.proto and kv.proto.
    private const int Key = 1, Value = 2, ModRevision = 3, RangeValues = 2, ResponseHeader = 1, HeaderRevision = 3;
    private const int TxnCompare = 1, TxnSuccess = 2, TxnSucceeded = 2, TxnResponses = 3, RequestRange = 1, RequestPut = 2;
    private const int ResponseRange = 1, StoredValue = 5, RangeEnd = 2, RangeCount = 4;
    private const int CompareTarget = 2, CompareKey = 3, CompareCreated = 5, CompareModified = 6, TargetCreated = 1, TargetModified = 2;

    private readonly List<(string, string)> _indexed = [];
    private byte[] _message = [];
    private Operation _operation;
    private int _stream = -1;

    public override void Connect(IPEndPoint server)
    {
        base.Connect(server);
        // The window is opened once, wide enough for a round. With one small request at a time, the server's window never closes.
        byte[] preface =
            [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(Settings, 0, 0, []), .. Frame(WindowUpdate, 0, 0, BigEndian(2_000_000_000))];
        Socket.Send(preface);
    }

    public override void Send(Request request)
    {
        (_operation, _message, _stream) = (request.Operation, [], _stream + 2);
        var key = Ascii($"{request.Key}");
        var (method, message) = request.Operation switch
        {
            Operation.Read => ("Range", Field(Key, key)),
            Operation.Put => ("Put", Put(key, Workload.Value)),
            Operation.Create => ("Txn", PutIf(key, Workload.Value, TargetCreated, Field(CompareCreated, 0))),
            Operation.CompareAndSet => ("Txn", PutIf(key, Workload.Value, TargetModified, Field(CompareModified, request.Revision))),
            Operation.ReadRange => ("Range", [.. Field(Key, Entry(request.Key)), .. Field(RangeEnd, Entry(request.Key + PageKeys))]),
            Operation.PutRange => ("Txn", [.. Enumerable.Range(request.Key * PageKeys, PageKeys).SelectMany(PutEntry)]),
            Operation.OpenAccount => ("Put", Put(key, Ascii($"{Transfers.OpeningBalance}"))),
            Operation.ReadAccounts => ("Txn", [.. Get(request.Key), .. Get(request.To)]),
            Operation.WriteAccounts => ("Txn", [.. Add(request.Key, request.Accounts![0], -1), .. Add(request.To, request.Accounts[1], 1)]),
            _ => throw new NotSupportedException($"etcd has no request for {request.Operation}."),
        };
        byte[] headers =
        [
            .. Header(":method", "POST"), .. Header(":scheme", "http"), .. Header(":path", $"/etcdserverpb.KV/{method}"),
            .. Header(":authority", "localhost"), .. Header("content-type", "application/grpc"), .. Header("te", "trailers"),
        ];
        byte[] frames =
        [
            .. Frame(Headers, EndHeaders, _stream, headers),
            .. Frame(Data, EndStream, _stream, [0, .. BigEndian(message.Length), .. message]),
        ];
        Socket.Send(frames);

        static byte[] Get(int key) => Field(TxnSuccess, Field(RequestRange, Field(Key, Ascii($"{key}"))));

        static byte[] Entry(int number) => Ascii($"p/{number:D20}");

        static byte[] PutEntry(int number) =>
            Field(TxnSuccess, Field(RequestPut, Put(Entry(number), Workload.Value[..Partitions.RangeWire.ValueBytes])));

        static byte[] Add(int key, Account read, int by) =>
            PutIf(Ascii($"{key}"), Ascii($"{read.Balance + by}"), TargetModified, Field(CompareModified, read.Revision));

        static byte[] Put(byte[] key, byte[] value) => [.. Field(Key, key), .. Field(Value, value)];

        static byte[] PutIf(byte[] key, byte[] value, int target, byte[] equals) =>
        [
            .. Field(TxnCompare, [.. Field(CompareTarget, target), .. Field(CompareKey, key), .. equals]),
            .. Field(TxnSuccess, Field(RequestPut, Put(key, value))),
        ];
    }

    protected override Reply? Read(ref ReadOnlySpan<byte> unread)
    {
        Reply? reply = null;
        while (unread.Length >= FrameHead)
        {
            var (end, type, flags) = (FrameHead + (BinaryPrimitives.ReadInt32BigEndian(unread) >>> 8), unread[3], unread[4]);
            if (unread.Length < end) break;
            var payload = unread[FrameHead..end];
            if (type is Settings or Ping && flags != Ack) Socket.Send(Frame(type, Ack, 0, type == Ping ? payload : []));
            if (type == Data) _message = [.. _message, .. payload];
            if (type == Reset && BinaryPrimitives.ReadInt32BigEndian(payload) != 0) reply = new Reply(false);
            // A call that fails has trailers, but no message.
            if (type == Headers && (flags & EndStream) != 0) reply = _message is [] ? new(false) : ReplyOf(_message.AsSpan(MessageHead));
            unread = unread[end..];
        }

        return reply;
    }

    private Reply ReplyOf(ReadOnlySpan<byte> message)
    {
        if (_operation == Operation.ReadAccounts) return new Reply(true, Accounts: [AccountOf(message, 0), AccountOf(message, 1)]);
        if (_operation == Operation.ReadRange) return new Reply(Number(message, RangeCount) == PageKeys);
        var revision = _operation == Operation.Read
            ? Number(Find(message, RangeValues), ModRevision)
            : Number(Find(message, ResponseHeader), HeaderRevision);
        var isPlain = _operation is Operation.Read or Operation.Put or Operation.OpenAccount;
        return new Reply(isPlain ? revision > 0 : Number(message, TxnSucceeded) == 1, revision);
    }

    private static Account AccountOf(ReadOnlySpan<byte> message, int index)
    {
        var stored = Find(Find(Find(message, TxnResponses, index), ResponseRange), RangeValues);
        return new(long.Parse(Find(stored, StoredValue), CultureInfo.InvariantCulture), Number(stored, ModRevision));
    }

    /// <summary>A header is spelled out once and then sent as an index, as client libraries do.</summary>
    private byte[] Header(string name, string value)
    {
        if (_indexed.IndexOf((name, value)) is >= 0 and var at) return [(byte)(0x80 | (StaticHeaders + _indexed.Count - at))];
        _indexed.Add((name, value));
        return [0x40, (byte)name.Length, .. Ascii(name), (byte)value.Length, .. Ascii(value)];
    }

    private static byte[] Frame(byte type, byte flags, int stream, ReadOnlySpan<byte> payload) =>
        [.. BigEndian((payload.Length << 8) | type), flags, .. BigEndian(stream), .. payload];

    private static byte[] BigEndian(int number) => BitConverter.GetBytes(IPAddress.HostToNetworkOrder(number));

    private static byte[] Field(int field, long number) => [(byte)(field << 3), .. Varint(number)];

    private static byte[] Field(int field, byte[] bytes) => [(byte)((field << 3) | 2), .. Varint(bytes.Length), .. bytes];

    private static byte[] Varint(long number) => number < 0x80 ? [(byte)number] : [(byte)(number | 0x80), .. Varint(number >> 7)];

    private static long Number(ReadOnlySpan<byte> message, int field) =>
        Find(message, field) is { IsEmpty: false } found ? TakeVarint(ref found) : 0;

    /// <summary>A field's bytes, or none. These messages have only varints and fields with a length.</summary>
    private static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> message, int field, int skip = 0)
    {
        while (!message.IsEmpty)
        {
            var tag = TakeVarint(ref message);
            var length = (tag & 7) == 0 ? message.IndexOfAnyInRange((byte)0, (byte)0x7f) + 1 : (int)TakeVarint(ref message);
            if (tag >> 3 == field && skip-- == 0) return message[..length];
            message = message[length..];
        }

        return [];
    }

    private static long TakeVarint(ref ReadOnlySpan<byte> bytes)
    {
        long first = bytes[0];
        bytes = bytes[1..];
        return first < 0x80 ? first : (first & 0x7f) | (TakeVarint(ref bytes) << 7);
    }
}

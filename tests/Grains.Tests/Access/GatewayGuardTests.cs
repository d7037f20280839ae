using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Admission.Load;
using OrleansKv.Admission.Memory;
using OrleansKv.Services.Access.Clients;

namespace OrleansKv.Access;

/// <summary>Messages as Orleans frames them; <see cref="ClientAccessTests"/> sees that real ones look so.</summary>
public sealed class GatewayGuardTests
{
    /// <summary>Kinds of messages.</summary>
    private const byte Request = 1;
    private const byte Response = 2;

    [Theory]
    [InlineData("sys.client", "a", "coordinator", true)]
    [InlineData("sys.client", "hosted-S127.0.0.1:1:2", "coordinator", false)]
    [InlineData("keyrange", "17@node-1", "coordinator", false)]
    [InlineData("sys.clients", "a", "coordinator", false)]
    [InlineData("", "", "coordinator", false)]
    [InlineData("sys.client", "a", "closed", false)]
    [InlineData("sys.client", "a", "closed", true, Response)]
    public async Task Only_messages_of_clients_to_open_grains_get_through_however_they_are_cut(
        string type, string key, string target, bool isGood, byte kind = Request)
    {
        byte[] sent = [.. Greeting(), .. Message("sys.client", new string('b', 100), "coordinator"), .. Message(type, key, target, kind)];
        foreach (var piece in new[] { 1, 7, sent.Length })
        {
            var read = ReadAsync(sent, piece);
            if (isGood) Assert.Equal(sent, await read);
            else await Assert.ThrowsAsync<InvalidDataException>(() => read);
        }
    }

    [Fact]
    public async Task A_message_holds_the_bytes_that_have_arrived_until_it_is_whole()
    {
        var (pipe, share) = (new Pipe(), ShareOf(1 << 20));
        var guard = new GatewayGuard(pipe.Reader, static _ => false, new(share, static () => { }));
        var message = Message("sys.client", "a", "coordinator");
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(4), 5 + 20_000);

        await SendAsync(Greeting(), isWhole: true);
        await SendAsync([.. message, .. new byte[5_000]], isWhole: false);
        Assert.Equal(message.Length + 5_000, share.Bytes);
        await SendAsync(new byte[15_000], isWhole: true);
        Assert.Equal((0, 0), (share.Bytes, share.Count));

        async Task SendAsync(byte[] bytes, bool isWhole)
        {
            await pipe.Writer.WriteAsync(bytes);
            var read = await guard.ReadAsync();
            guard.AdvanceTo(isWhole ? read.Buffer.End : read.Buffer.Start, read.Buffer.End);
        }
    }

    private static async Task<byte[]> ReadAsync(byte[] sent, int piece)
    {
        var pipe = new Pipe();
        var guard = new GatewayGuard(pipe.Reader, static type => type.SequenceEqual("closed"u8), new(ShareOf(1 << 20), static () => { }));
        var got = new List<byte>();
        for (var at = 0; at < sent.Length; at += piece)
        {
            await pipe.Writer.WriteAsync(sent.AsMemory(at, Math.Min(piece, sent.Length - at)));
            var read = await guard.ReadAsync();
            // As Orleans does: what is not whole is looked at, and left.
            var whole = at + piece >= sent.Length;
            if (whole) got.AddRange(read.Buffer.ToArray());
            guard.AdvanceTo(whole ? read.Buffer.End : read.Buffer.Start, read.Buffer.End);
        }

        return [.. got];
    }

    private static BufferShare ShareOf(long bytes) =>
        new(BufferKind.Upload, int.MaxValue, bytes, new(TimeProvider.System, NullLogger<RecentOverload>.Instance), TimeProvider.System);

    private static byte[] Greeting() => [3, 0, 0, 0, 1, 2, 3];

    private static byte[] Message(string type, string key, string target, byte kind = Request)
    {
        byte[] head = [0, 0, kind, 0, .. new byte[8], .. Text(type), .. Text(key), .. Text(target), .. Text("0"), 9, 9];
        var lengths = new byte[8];
        BinaryPrimitives.WriteInt32LittleEndian(lengths, head.Length);
        BinaryPrimitives.WriteInt32LittleEndian(lengths.AsSpan(4), 5);
        return [.. lengths, .. head, 1, 2, 3, 4, 5];
    }

    /// <summary>Lengths from 64 on have two bytes here, as those from 128 on have them from Orleans.</summary>
    private static byte[] Text(string text)
    {
        byte[] length = text.Length < 64 ? [(byte)((text.Length << 1) | 1)] : [(byte)((text.Length << 2) | 2), (byte)(text.Length >> 6)];
        return [.. length, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(text)];
    }
}

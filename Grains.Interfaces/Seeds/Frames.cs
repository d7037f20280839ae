using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Seeds;

/// <summary>The store's own messages on Orleans' ports: four magic bytes, a little-endian length of four bytes, and JSON.</summary>
internal static class Frames
{
    private const int MagicBytes = 4, HeadBytes = 8;

    public static IOException NotValid() => new("The message has a value that is not valid.");

    /// <summary>Looks at the next bytes, and leaves them there.</summary>
    /// <exception cref="IOException">The connection ends before them.</exception>
    public static async Task<bool> BeginsWithAsync(PipeReader input, byte[] magic, CancellationToken cancellationToken)
    {
        var first = (await input.ReadAtLeastAsync(MagicBytes, cancellationToken)).Buffer;
        var (hasEnded, begins) = (first.Length < MagicBytes, new SequenceReader<byte>(first).IsNext(magic));
        input.AdvanceTo(first.Start);
        return hasEnded ? throw new EndOfStreamException("The other side has closed the connection.") : begins;
    }

    public static Task WriteAsync<T>(
        PipeWriter output, ReadOnlySpan<byte> magic, T message, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        byte[] bytes = [.. magic, 0, 0, 0, 0, .. JsonSerializer.SerializeToUtf8Bytes(message, type)];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(MagicBytes), bytes.Length - HeadBytes);
        return output.WriteAsync(bytes, cancellationToken).AsTask();
    }

    /// <exception cref="IOException">The bytes are no such message, or it is too long.</exception>
    public static async Task<T> ReadAsync<T>(
        PipeReader input, byte[] magic, JsonTypeInfo<T> type, int maxBytes, CancellationToken cancellationToken)
    {
        var (stream, head) = (input.AsStream(leaveOpen: true), new byte[HeadBytes]);
        await stream.ReadExactlyAsync(head, cancellationToken);
        if (!head.AsSpan().StartsWith(magic)) throw new IOException("The other side is not a node that uses seeds.");
        var length = BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(MagicBytes));
        if (length > maxBytes) throw new IOException($"The message has {length} bytes; the limit is {maxBytes}.");
        var body = new byte[length];
        await stream.ReadExactlyAsync(body, cancellationToken);
        try
        {
            return JsonSerializer.Deserialize(body, type) ?? throw NotValid();
        }
        catch (JsonException exception)
        {
            throw new IOException("The message is damaged.", exception);
        }
    }

    /// <summary>After a last message, the caller closes first. A silo's socket drops what it has not sent when it is closed.</summary>
    public static async Task AwaitCloseAsync(PipeReader input, CancellationToken cancellationToken) =>
        input.AdvanceTo((await input.ReadAsync(cancellationToken)).Buffer.End);
}

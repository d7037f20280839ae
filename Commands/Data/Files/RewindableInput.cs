using OrleansKv.Node;

namespace OrleansKv.Commands.Data.Files;

/// <summary>Lets the start of a pipe be read a second time. It keeps what is read until then: in memory, or else in a file.</summary>
internal sealed class RewindableInput(Stream pipe) : Stream
{
    private const int MostInMemory = 16 << 20;

    private Stream _kept = new MemoryStream();
    private bool _isRewound;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Goes back to the start, once.</summary>
    public void Rewind() => (_kept.Position, _isRewound) = (0, true);

    public override int Read(byte[] buffer, int offset, int count) => Replay(buffer.AsSpan(offset, count)) is > 0 and var replayed
        ? replayed
        : Keep(buffer.AsSpan(offset, pipe.Read(buffer, offset, count)));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Replay(buffer.Span) is > 0 and var replayed) return replayed;
        var read = await pipe.ReadAsync(buffer, cancellationToken);
        return Keep(buffer.Span[..read]);
    }

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _kept.Dispose();
            pipe.Dispose();
        }

        base.Dispose(disposing);
    }

    private int Replay(Span<byte> buffer) => _isRewound ? _kept.Read(buffer) : 0;

    private int Keep(ReadOnlySpan<byte> bytes)
    {
        if (_isRewound) return bytes.Length;
        try
        {
            if (_kept is MemoryStream { Length: >= MostInMemory } memory) memory.WriteTo(_kept = OwnFile.CreateTemporary(bufferSize: 0));
            _kept.Write(bytes);
            return bytes.Length;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"The input could not be copied to {Path.GetTempPath()}: {exception.Message} Set TMPDIR to a directory with room for it.");
        }
    }
}

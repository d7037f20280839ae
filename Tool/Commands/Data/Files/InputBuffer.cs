namespace OrleansKv.Silo.Data.Files;

/// <summary>Holds the part of a stream that has been read but not yet parsed, up to a limit.</summary>
internal sealed class InputBuffer(Stream stream)
{
    /// <summary>Room for the most that any cluster stores under a key, 128 MiB, in base64.</summary>
    public const int MaxRecordBytes = 180 << 20;

    private byte[] _bytes = new byte[MaxRecordBytes >> 12];
    private int _start;
    private int _end;

    /// <summary>The bytes that wait. They are valid until the next <see cref="FillAsync"/>.</summary>
    public ReadOnlyMemory<byte> Pending => _bytes.AsMemory(_start.._end);

    /// <summary>Whether the stream has ended.</summary>
    public bool IsLast { get; private set; }

    /// <summary>Marks bytes as parsed.</summary>
    public void Advance(int count) => _start += count;

    /// <summary>Reads more.</summary>
    /// <exception cref="CommandException">The record that starts in <paramref name="line"/> is over the limit.</exception>
    public async ValueTask FillAsync(long line, CancellationToken cancellationToken)
    {
        var pending = Pending;
        if (pending.Length == MaxRecordBytes)
            throw new CommandException($"Line {line} is too long: the limit for a JSON line or object is {MaxRecordBytes >> 20} MiB.");
        if (pending.Length == _bytes.Length) _bytes = GC.AllocateUninitializedArray<byte>(4 * _bytes.Length);
        pending.CopyTo(_bytes);
        // Twice as much each time, or a long record would be scanned again for each read.
        var wanted = Math.Clamp(pending.Length, 1, _bytes.Length - pending.Length);
        var read = await stream.ReadAtLeastAsync(_bytes.AsMemory(pending.Length), wanted, throwOnEndOfStream: false, cancellationToken);
        (_start, _end, IsLast) = (0, pending.Length + read, read < wanted);
    }
}

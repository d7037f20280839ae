using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json.Serialization.Metadata;
using OrleansKv.AntiEntropy;
using OrleansKv.Commands.Data;
using OrleansKv.Primitives.Versioning;

namespace OrleansKv.Commands.Backup;

/// <summary>Reads a <see cref="BackupFile"/> without seeking. Damage of any kind is a <see cref="CommandException"/>.</summary>
internal sealed class BackupReader
{
    private readonly Stream _stream;
    private readonly string _name;
    private byte[] _checksum = new byte[BackupFile.Signature.Length + 1];
    private long _position;
    private BackupSummary? _summary;

    private BackupReader(Stream stream, string name) => (_stream, _name) = (stream, name);

    public BackupHeader Header { get; private set; } = null!;

    /// <summary>That of the last frame that was read.</summary>
    public byte[] Checksum => _checksum;

    /// <summary>Known once all records are read.</summary>
    public BackupSummary Summary => _summary ?? throw new InvalidOperationException("The backup has not been read to its end.");

    /// <summary>Reads the header. The name stands for the stream in messages.</summary>
    public static async Task<BackupReader> OpenAsync(Stream stream, string name, CancellationToken cancellationToken)
    {
        var reader = new BackupReader(stream, name);
        await reader.ReadSignatureAsync(cancellationToken);
        reader.Header = reader.Parse(await reader.ReadFrameAsync(cancellationToken), FrameKind.Header, BackupFileJson.Default.BackupHeader);
        return reader;
    }

    public static async Task<BackupSummary> VerifyAsync(Stream stream, string name, CancellationToken cancellationToken) =>
        await (await OpenAsync(stream, name, cancellationToken)).VerifyAsync(static (_, _, _) => { }, cancellationToken);

    /// <summary>Decodes every record, and checks every value. It reports each frame with its number, from any thread.</summary>
    public async Task<BackupSummary> VerifyAsync(
        Action<int, FrameKind, ImmutableArray<KeyVersions>> report, CancellationToken cancellationToken)
    {
        var count = 0L;
        await Parallel.ForEachAsync(ReadAsync(cancellationToken).Index(), cancellationToken, (frame, _) =>
        {
            var records = frame.Item.Records();
            if (!records.All(static record => record.Set.Verify())) throw Damaged("a value does not match its checksum");
            Interlocked.Add(ref count, records.Length);
            report(frame.Index, frame.Item.Kind, records);
            return default;
        });
        return count == Summary.Records ? Summary : throw Damaged($"it has {count} records, and should have {Summary.Records}");
    }

    /// <summary>The frames of records, each after its checksum has matched. It ends normally only if the stream is whole.</summary>
    public async IAsyncEnumerable<BackupPiece> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        BackupPiece piece;
        while ((piece = await ReadFrameAsync(cancellationToken)).Kind is FrameKind.Records or FrameKind.Changes) yield return piece;
        var summary = Parse(piece, FrameKind.Summary, BackupFileJson.Default.BackupSummary);
        if (await FillAsync(new byte[1], cancellationToken) > 0) throw Damaged($"other data follows its end at byte {_position - 1}");
        _summary = summary;
    }

    private async Task ReadSignatureAsync(CancellationToken cancellationToken)
    {
        var read = await FillAsync(_checksum, cancellationToken);
        if (read == 0) throw new CommandException($"{_name} is not a backup: it is empty.");
        if (!BackupFile.Signature.StartsWith(_checksum.AsSpan(0, Math.Min(read, BackupFile.Signature.Length))))
            throw new CommandException($"{_name} is not a backup of 'kv backup'. If you encrypted or compressed it, undo that first.");
        if (read < _checksum.Length) throw CutOff();
        if (_checksum[^1] is BackupFile.PlainFormat or BackupFile.Format) return;
        throw new CommandException(
            $"{_name} has format {_checksum[^1]}, which is too new for this program. Use the version that made it, or a later one.");
    }

    private async Task<BackupPiece> ReadFrameAsync(CancellationToken cancellationToken)
    {
        var start = _position;
        var head = await TakeAsync(BackupFile.HeadBytes, cancellationToken);
        var stored = BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(1));
        var length = BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(5));
        if (Math.Max(stored, length) > BackupFile.MaxFrameBytes) throw Damaged($"the frame at byte {start} has an invalid length");
        var body = await TakeAsync((int)stored, cancellationToken);
        var checksum = await TakeAsync(SHA256.HashSizeInBytes, cancellationToken);
        _checksum = BackupFile.ChecksumOf(_checksum, head, body);
        return checksum.AsSpan().SequenceEqual(_checksum)
            ? new BackupPiece((FrameKind)head[0], (int)length, body)
            : throw Damaged($"the frame at byte {start} does not match its checksum");
    }

    private T Parse<T>(BackupPiece piece, FrameKind expected, JsonTypeInfo<T> type)
    {
        if (piece.Kind != expected) throw Damaged("its frames are out of order");
        try
        {
            return JsonSerializer.Deserialize(piece.Decompress(), type) ?? throw new JsonException("it is null");
        }
        catch (JsonException exception)
        {
            throw Damaged($"a frame is not readable ({exception.Message})");
        }
    }

    private async Task<byte[]> TakeAsync(int length, CancellationToken cancellationToken)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(length);
        return await FillAsync(bytes, cancellationToken) == length ? bytes : throw CutOff();
    }

    private async Task<int> FillAsync(byte[] bytes, CancellationToken cancellationToken)
    {
        // A read from standard input cannot be canceled.
        var read = await _stream.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellationToken)
            .AsTask().WaitAsync(cancellationToken);
        _position += read;
        return read;
    }

    private CommandException CutOff() => new($"{_name} is cut off after {_position} bytes: it is not a whole backup.");

    private CommandException Damaged(string reason) => new($"{_name} is damaged: {reason}.");
}

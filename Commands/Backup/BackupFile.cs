using System.Buffers.Binary;
using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using OrleansKv.AntiEntropy;
using OrleansKv.Catalog;
using OrleansKv.Commands.Backup.Repositories;
using OrleansKv.Commands.Data;
using OrleansKv.Coordination;
using OrleansKv.Primitives.Catalog;
using OrleansKv.Replicas;
using OrleansKv.Services.Backup;
using OrleansKv.Services.Transfer;

namespace OrleansKv.Commands.Backup;

/// <summary>
/// The format of a backup stream: a signature, then a header frame, frames of records, and a summary frame. Numbers are little-endian.
/// <code>
/// kind (1 byte), length of the body (4), its length before compression (4), the body (Brotli), checksum (32)
/// </code>
/// The checksum is the SHA-256 of the previous checksum and the frame. So no frame can be dropped, moved, or taken from another backup.
/// </summary>
internal static class BackupFile
{
    /// <summary>
    /// Format 2 may have frames of changes, which replace earlier records. Without a restore point, a backup has format 1.
    /// </summary>
    public const byte PlainFormat = 1, Format = 2;

    public const int HeadBytes = 9;

    /// <summary>Twice the largest record of a store.</summary>
    public const int MaxFrameBytes = 256 * 1024 * 1024;

    /// <summary>The format's number follows it.</summary>
    public static ReadOnlySpan<byte> Signature => "OrleansKv backup\n"u8;

    public static byte[] ChecksumOf(byte[] previous, byte[] head, ReadOnlySpan<byte> body)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(previous);
        hash.AppendData(head);
        hash.AppendData(body);
        return hash.GetHashAndReset();
    }
}

internal enum FrameKind : byte
{
    Header = (byte)'H',
    Records = (byte)'R',
    Changes = (byte)'C',
    Summary = (byte)'S',
}

/// <summary>A frame of a backup stream.</summary>
/// <remarks><paramref name="Length"/> is that of the body before compression.</remarks>
internal sealed record BackupPiece(FrameKind Kind, int Length, ReadOnlyMemory<byte> Body)
{
    /// <summary>Higher qualities are slower than the cluster reads.</summary>
    private const int Quality = 1, Window = 22;

    public static BackupPiece Compress(FrameKind kind, ReadOnlySpan<byte> bytes)
    {
        var body = GC.AllocateUninitializedArray<byte>(BrotliEncoder.GetMaxCompressedLength(bytes.Length));
        return body.Length <= BackupFile.MaxFrameBytes && BrotliEncoder.TryCompress(bytes, body, out var written, Quality, Window)
            ? new BackupPiece(kind, bytes.Length, body.AsMemory(0, written))
            : throw new CommandException($"A key with {bytes.Length} bytes of siblings is too large for a backup. Resolve its siblings.");
    }

    public byte[] Head()
    {
        var head = new byte[BackupFile.HeadBytes];
        head[0] = (byte)Kind;
        BinaryPrimitives.WriteInt32LittleEndian(head.AsSpan(1), Body.Length);
        BinaryPrimitives.WriteInt32LittleEndian(head.AsSpan(5), Length);
        return head;
    }

    public byte[] Decompress()
    {
        var bytes = GC.AllocateUninitializedArray<byte>(Length);
        return BrotliDecoder.TryDecompress(Body.Span, bytes, out var written) && written == Length
            ? bytes
            : throw new CommandException("The backup is damaged: a frame cannot be decompressed.");
    }

    /// <summary>Decodes a frame of records. Safe on any thread.</summary>
    public ImmutableArray<KeyVersions> Records()
    {
        try
        {
            return PackedRecords.Unpack([new CallBatch(ImmutableCollectionsMarshal.AsImmutableArray(Decompress()))]);
        }
        catch (FormatException)
        {
            throw new CommandException("The backup is damaged: a frame does not hold whole records.");
        }
    }
}

/// <summary>The first frame of a backup stream.</summary>
/// <param name="Program">The version of the program that made it.</param>
/// <param name="Began">By the cluster's clock. The backup has every write that was acknowledged before.</param>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Catalog">A snapshot, without the links.</param>
/// <param name="Defaults">The properties of buckets that have none of their own, as the catalog would store them.</param>
internal sealed record BackupHeader(string Program, DateTimeOffset Began, string Cluster, CatalogRecord Catalog, string Defaults)
{
    /// <summary>The id of the restore point that the backup ends with; null in format 1.</summary>
    public Guid? Point { get; init; }

    /// <summary>The point that an increment adds to. Its catalog here has no entries.</summary>
    public Guid? Parent { get; init; }

    public CatalogState ReadCatalog() => CatalogState.Empty.Apply(Catalog);

    public BucketProperties ReadDefaults() => BucketDocument.Read(Encoding.UTF8.GetBytes(Defaults));
}

/// <summary>The cut that a backup ends with.</summary>
/// <param name="Time">The moment of the linearizable buckets, by the cluster's clock.</param>
/// <param name="Catalog">The catalog at that moment; null if it has the same entries as the one before.</param>
/// <param name="CatalogDigest">The SHA-256 of those entries.</param>
/// <param name="Next">Where an increment goes on.</param>
internal sealed record BackupMoment(DateTimeOffset Time, CatalogRecord? Catalog, string CatalogDigest, ResumePoint Next)
{
    /// <summary>Without the times that each backup changes.</summary>
    public static string DigestOf(CatalogRecord catalog)
    {
        var entries = (CatalogState.Empty.Apply(catalog) with { LastBackup = 0, HistoryUntil = 0 }).Snapshot().Changes;
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(entries)));
    }
}

/// <summary>The last frame of a backup stream.</summary>
/// <param name="Ended">When the last record was read.</param>
/// <param name="Records">Keys, tombstones and cells of data types.</param>
/// <param name="Bytes">Their size before compression.</param>
/// <param name="Gaps">What may be missing, in sentences. A backup with gaps is incomplete.</param>
/// <param name="Warnings">What else the operator should know.</param>
/// <param name="Incomplete">The buckets that the gaps are in, as the pages name them; null if they may be in any.</param>
internal sealed record BackupSummary(
    DateTimeOffset Ended, long Records, long Bytes, ImmutableArray<string> Gaps, ImmutableArray<string> Warnings,
    string[]? Incomplete = null)
{
    /// <summary>Null if the linearizable buckets are not of one moment, or there are none.</summary>
    public BackupMoment? Moment { get; init; }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(BackupHeader))]
[JsonSerializable(typeof(BackupSummary))]
[JsonSerializable(typeof(StoredPoint))]
internal sealed partial class BackupFileJson : JsonSerializerContext;

/// <summary>Writes a backup stream. Several threads may write records at once.</summary>
internal sealed class BackupWriter(Stream stream)
{
    /// <summary>SIGXFSZ and SIG_IGN.</summary>
    private const int FileSizeSignal = 25, Ignore = 1;

    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;

    /// <summary>That of the last frame, which covers all before it.</summary>
    public byte[] Checksum { get; private set; } = [];

    public long Length { get; private set; }

    public long Records { get; private set; }

    /// <summary>The size of the records before compression.</summary>
    public long RecordBytes { get; private set; }

    public async Task BeginAsync(BackupHeader header, CancellationToken cancellationToken)
    {
        // Otherwise a limit on the size of files ends the process, and the partial file stays.
        if (!OperatingSystem.IsWindows()) _ = SetSignal(FileSizeSignal, Ignore);
        Checksum = [.. BackupFile.Signature, header.Point is null ? BackupFile.PlainFormat : BackupFile.Format];
        await PutAsync(Checksum, cancellationToken);
        var json = JsonSerializer.SerializeToUtf8Bytes(header, BackupFileJson.Default.BackupHeader);
        await WriteAsync(BackupPiece.Compress(FrameKind.Header, json), cancellationToken);
    }

    public Task WriteAsync(FrameKind kind, List<KeyVersions> records, CancellationToken cancellationToken)
    {
        if (records.Count == 0) return Task.CompletedTask;
        var chunks = PackedRecords.Pack(records);
        var bytes = new ArrayBufferWriter<byte>(chunks.Sum(static chunk => chunk.Value.Length));
        foreach (var chunk in chunks) bytes.Write(chunk.Value.AsSpan());
        var piece = BackupPiece.Compress(kind, bytes.WrittenSpan);
        lock (_lock)
        {
            (Records, RecordBytes) = (Records + records.Count, RecordBytes + piece.Length);
            return _writing = WriteAfterAsync(_writing);
        }

        async Task WriteAfterAsync(Task earlier)
        {
            await earlier;
            await WriteAsync(piece, cancellationToken);
        }
    }

    public async Task WriteAsync(BackupPiece piece, CancellationToken cancellationToken)
    {
        var head = piece.Head();
        Checksum = BackupFile.ChecksumOf(Checksum, head, piece.Body.Span);
        await PutAsync(head, cancellationToken);
        await PutAsync(piece.Body, cancellationToken);
        await PutAsync(Checksum, cancellationToken);
    }

    public async Task EndAsync(BackupSummary summary, CancellationToken cancellationToken)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(summary, BackupFileJson.Default.BackupSummary);
        await WriteAsync(BackupPiece.Compress(FrameKind.Summary, json), cancellationToken);
        await stream.FlushAsync(cancellationToken);
    }

    [DllImport("libc", EntryPoint = "signal")]
    private static extern nint SetSignal(int signal, nint handler);

    private async ValueTask PutAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        Length += bytes.Length;
        try
        {
            await stream.WriteAsync(bytes, cancellationToken);
        }
        catch (ArgumentOutOfRangeException exception)
        {
            // That is how .NET reports EFBIG.
            throw new IOException("The backup is larger than the file system or 'ulimit -f' allows a file to be.", exception);
        }
    }
}

using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using OrleansKv.AntiEntropy;
using OrleansKv.Commands.Data;
using OrleansKv.Replicas;
using OrleansKv.Services.Backup;

namespace OrleansKv.Commands.Backup;

/// <summary>A backup stream that can be read again and again, one reader at a time.</summary>
/// <param name="Name">Stands for it in messages.</param>
/// <param name="Open">Returns it at its beginning.</param>
/// <param name="LeavesOpen">Whether the stream outlives a reading.</param>
internal sealed record BackupLayer(string Name, Func<Stream> Open, bool LeavesOpen = false);

/// <summary>
/// A full backup and the increments on top of it, read as one backup that has each key once. It reads them twice: first to verify them
/// and to find the last frame of changes with each key, and then for the records.
/// </summary>
internal sealed class BackupLayers
{
    private readonly IReadOnlyList<BackupLayer> _layers;
    private readonly RestoreSelection _selection;

    /// <summary>By a hash of its name, the frame that has a changed key's last record.</summary>
    private readonly Dictionary<UInt128, int> _lastFrames = [];

    private BackupLayers(IReadOnlyList<BackupLayer> layers, RestoreSelection selection) => (_layers, _selection) = (layers, selection);

    /// <summary>That of the last layer, with the catalog at its end.</summary>
    public BackupHeader Header { get; private set; } = null!;

    /// <summary>That of the last layer, with the gaps of all.</summary>
    public BackupSummary Summary { get; private set; } = null!;

    /// <exception cref="CommandException">A layer is damaged, or does not follow the one before it.</exception>
    public static async Task<BackupLayers> OpenAsync(
        IReadOnlyList<BackupLayer> layers, RestoreSelection selection, CancellationToken cancellationToken)
    {
        var (all, frames) = (new BackupLayers(layers, selection), 0);
        foreach (var layer in layers)
        {
            var stream = layer.Open();
            await using var closing = layer.LeavesOpen ? null : stream;
            var reader = await BackupReader.OpenAsync(stream, layer.Name, cancellationToken);
            if (reader.Header.Parent != all.Header?.Point)
                throw new CommandException(
                    $"{layer.Name} has only the changes since another backup. Name the directory of its repository.");
            var (first, count) = (frames, 0);
            var summary = await reader.VerifyAsync(
                (frame, kind, records) =>
                {
                    Interlocked.Increment(ref count);
                    if (kind == FrameKind.Changes) all.Note(first + frame, records);
                },
                cancellationToken);
            frames += count;
            all.Add(reader.Header, summary);
        }

        return all;
    }

    /// <summary>The records of the selection, and in format 1 the others too. The pieces may be decoded in any order.</summary>
    public async IAsyncEnumerable<RecordPiece> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var (point, frames) = (new PointRecords(Header.ReadCatalog(), Header.ReadDefaults()), 0);
        foreach (var layer in _layers)
        {
            var stream = layer.Open();
            await using var closing = layer.LeavesOpen ? null : stream;
            await foreach (var piece in (await BackupReader.OpenAsync(stream, layer.Name, cancellationToken)).ReadAsync(cancellationToken))
            {
                var frame = frames++;
                yield return () => Header.Point is null ? piece.Records() : piece.Records().Where(record => IsLast(record.Key, frame))
                    .Select(record => point.Left(record) is { } left ? point.Fit(left) : null).OfType<KeyVersions>();
            }
        }
    }

    /// <summary>Users choose the names, and so could make a shorter or a weaker hash collide.</summary>
    private static UInt128 HashOf(ObjectKey key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes($"{key.Bucket}/{key.Key}"), hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }

    private bool IsLast(ObjectKey key, int frame) =>
        _selection.Takes(key) && (_lastFrames.Count == 0 || _lastFrames.GetValueOrDefault(HashOf(key), frame) == frame);

    private void Note(int frame, ImmutableArray<KeyVersions> records)
    {
        var hashes = records.Select(static record => record.Key).Where(_selection.Takes).Select(HashOf).ToList();
        lock (_lastFrames)
            foreach (var hash in hashes) _lastFrames[hash] = Math.Max(frame, _lastFrames.GetValueOrDefault(hash));
    }

    private void Add(BackupHeader header, BackupSummary summary)
    {
        var catalog = summary.Moment?.Catalog ?? (header.Parent is null ? header.Catalog : Header.Catalog);
        Header = header with { Catalog = catalog, Parent = null };
        Summary = header.Parent is null ? summary : summary with
        {
            Gaps = [.. Summary.Gaps.Union(summary.Gaps)],
            Incomplete = Summary.Incomplete is { } before && summary.Incomplete is { } more ? [.. before.Union(more)] : null,
        };
    }
}
